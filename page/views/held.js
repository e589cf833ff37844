// Who holds, who leads, who waits and what is queued, by all programs whose nodes zklua knows.
import { bar, bar_legend } from "../bar.js";
import { command } from "../command.js";
import { fill, freshen, h, prose } from "../dom.js";
import { filter, follow } from "../filter.js";
import { fold } from "../fold.js";
import { rows } from "../rows.js";
import { many, path } from "../values.js";
import { details } from "./held/details.js";
import { PARTS, told } from "./held/kinds.js";

/** A thing's line, and below it all who are there when somebody folds it out. */
function line(part, page) {
  const name = h("th", { scope: "row" }), who = h("td"), time = h("td", { class: "time" }), rest = h("td", { class: "number" });
  const more = details(page);
  const { element, button, show } = fold([name, who, time, rest], () => more(thing, part.roles));
  let thing, before;

  return {
    element,
    update(now) {
      const text = JSON.stringify(now);
      if (text === before) {
        return;
      }
      thing = now;
      const says = told(thing), shown = who.textContent + rest.textContent;
      button.setAttribute("aria-label", `Details of ${thing.path}`);
      fill(name, button, path(thing.path), says.tag && [" ", h("strong", { class: "tag" }, says.tag)]);
      fill(who, says.who || h("small", null, "none"));
      fill(time, bar(says.since));
      fill(rest, says.rest);
      element.classList.toggle("wanted", says.is_wanted === true);
      element.classList.toggle("bad", says.is_bad === true);
      // The nodes of a queue change with each item, even if its row does not.
      if (before && (thing.kind !== "queue" || shown !== who.textContent + rest.textContent)) {
        freshen(element.firstChild);
      }
      show();
      before = text;
    },
    gone() {
      before = "gone";
      fill(who, h("small", null, "no longer in use"));
      fill(time);
      fill(rest);
      element.classList.remove("wanted", "bad");
      if (thing.kind === "queue") { // its last dead letter may have been handled elsewhere
        thing = { ...thing, holders: [], idle: [], waiting: [], ready: 0, delayed: 0, dead_version: undefined };
        show();
      }
    },
  };
}

function failed_first(a, b) {
  return b.exhausted - a.exhausted || b.failed - a.failed;
}

/** A part of the view: a heading and a table, which is made when there is something for it. */
function part_of(root, part, page) {
  const id = `part-${part.title.toLowerCase()}`;
  const number = h("small"), title = h("h2", { id }, part.title, " ", number);
  const heads = [title, part.heads[0], part.time || "age", part.heads[1]];
  const table = h("table", { class: `stack ${id}`, "aria-labelledby": id }, h("thead", null, h("tr", null,
    heads.map((name, i) => h("th", { scope: "col", class: ["what", "who", "time", "number"][i] }, name)))));
  root.append(h("section", null, table));
  const show = rows(table, () => line(part, page), (thing) => `${thing.kind} ${thing.path}`);
  return function (things) {
    fill(number, things.length || "");
    show(things, part.title === "Jobs" ? failed_first : null);
  };
}

function nothing(page) {
  return h("div", { class: "empty" }, h("h2", null, "No recipes in use"),
    h("p", null, "This view lists the locks, elections, queues, jobs, tasks, services and members of zklua, Curator, kazoo, "
      + "Kafka and other clients, with their holders and waiters. To try it, hold a lock for a minute:"),
    command(page, "lock", "/locks/nightly", "--", "sleep", "60"));
}

export default {
  show(root, place, page) {
    const parts = new Map(), notes = h("div"), list = h("div"), scale = bar_legend();
    const sift = filter(page, place, list, ".thing", (text) => following.seek(text));

    function clear() {
      parts.clear();
      fill(list);
    }

    scale.hidden = true;
    fill(root, notes, scale, list);
    const following = follow("held", {}, place, clear, (data) => {
      for (const part of PARTS) {
        const things = data.things.filter((thing) => part.kinds.includes(thing.kind));
        if (things.length > 0 && !parts.has(part)) {
          parts.set(part, part_of(list, part, page));
        }
        parts.get(part)?.(things);
      }
      scale.hidden = parts.size === 0;
      const crowds = data.things.filter((thing) => thing.kind === "unknown");
      fill(notes, data.things.length === 0 && parts.size === 0 && (data.done && !data.incomplete ? nothing(page)
        : h("p", { class: "note" }, data.done ? "Nothing was found in the readable nodes." : "Scanning nodes …")),
        (data.notes || []).map((note) => h("p", { class: "note" }, prose(note))),
        crowds.map((thing) => h("p", { class: "note" }, path(thing.path), " has ", many(thing.unread, "node", "nodes"),
          ": too many to scan")));
      sift();
    });
    return following.end;
  },
};
