// What a line says about a thing, for each kind that `c:inspect` tells; and in which part of the view it stands.
import { count, many, path } from "../../values.js";
import { labels } from "./people.js";

/** Title, kinds, and what to call who has such a thing and who waits for it. */
export const PARTS = [
  { title: "Locks", kinds: ["lock", "rwlock", "semaphore"], heads: ["holder", "waiters"], roles: ["holder", "waiter"] },
  { title: "Elections", kinds: ["election"], heads: ["leader", "candidates"], roles: ["leader", "candidate"] },
  { title: "Queues", kinds: ["queue"], heads: ["consumers", "items"], roles: ["consumer", "item"] },
  { title: "Tasks", kinds: ["tasks"], heads: ["workers", "tasks"], roles: ["worker", "waiter"] },
  { title: "Services", kinds: ["service"], heads: ["instances", "count"], roles: ["instance", "consumer"] },
  { title: "Members", kinds: ["group", "member", "partition", "barrier", "detail"], heads: ["members", "count"],
    roles: ["member", "waiter"] },
];

function oldest(list) {
  const times = list.map((one) => one.since).filter((since) => since != null);
  return times.length > 0 ? Math.min(...times) : null;
}

function line(thing) {
  const waiting = thing.waiting.length + thing.unread;
  const permits = thing.kind === "semaphore" && thing.number ? ` (${thing.holders.length} of ${thing.number})` : "";
  const part = thing.kind === "rwlock" && thing.holders[0] ? ` (${thing.holders[0].part} lock)` : "";
  return { who: thing.holders[0] && [labels(thing, thing.holders), permits, part], since: thing.holders[0]?.since,
    rest: waiting > 0 ? `${count(waiting)} waiting` : "", is_wanted: waiting > 0 };
}

function queue(thing) {
  const items = thing.waiting.length + thing.unread;
  if (thing.dead_letters_of) {
    return { tag: "dead-letter queue", who: ["failed items of ", path(thing.dead_letters_of)], since: oldest(thing.waiting),
      rest: many(items, "item", "items"), is_bad: true, roles: ["consumer", "dead letter"] };
  }
  return { who: thing.holders[0] && labels(thing, thing.holders), since: oldest(thing.waiting),
    rest: many(items, "item", "items"), is_wanted: items > 0 && !thing.holders[0] };
}

function tasks(thing) {
  const { failed = 0, running = 0, waiting = 0 } = thing.states || {};
  const states = [failed && `${count(failed)} failed`, running && `${count(running)} running`,
    waiting && `${count(waiting)} waiting`].filter(Boolean);
  return { who: thing.holders[0] && labels(thing, thing.holders, thing.holders.length + thing.unread),
    since: oldest(thing.holders), rest: states.join(", "), is_wanted: waiting > 0, is_bad: failed > 0 };
}

function members(thing) {
  const here = thing.holders.length + thing.unread;
  return { who: thing.holders[0] && labels(thing, thing.holders, here), since: oldest(thing.holders), rest: count(here) };
}

const LINES = { lock: line, rwlock: line, semaphore: line, election: line, queue, tasks };

/**
 * { who, since, rest, is_wanted, is_bad }: cells, and whether somebody wants what another has, or a person has to look.
 * A special form of its kind also has `tag`, its name, and `roles` in place of those in PARTS.
 */
export function told(thing) {
  return (LINES[thing.kind] || members)(thing);
}
