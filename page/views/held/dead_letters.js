// The first dead letters of a queue, with their data and reasons. They are fetched only while they are displayed.
import { confirm } from "../../confirm.js";
import { fill, h, prose } from "../../dom.js";
import { get, post } from "../../server.js";
import { since } from "../../times.js";
import { count, path, size } from "../../values.js";

/**
 * @typedef {{ text: string, size: number, shown: number }} Excerpt  `text` is the first `shown` bytes, escaped
 * @typedef {{ name: string, path: string, created: string, since: number, data: Excerpt, reason: Excerpt }} Letter
 */

/**
 * @param {string} title
 * @param {Excerpt} value
 */
function field(title, value) {
  return [h("dt", null, title), h("dd", null,
    value.size === 0 ? h("small", null, "empty") : h("pre", { class: "data", tabindex: 0 }, value.text),
    value.shown < value.size && h("small", null, `The first ${size(value.shown)} of ${size(value.size)}.`))];
}

/**
 * Returns a function from a finding to the element that lists its dead letters. It is the same element each time, so
 * that the result of a button stays while the queue changes.
 * @param {{ write: boolean }} page
 * @returns {(thing: { path: string, dead_letters_of?: string, dead_version?: string }) => HTMLElement|false}
 */
export function dead_letters(page) {
  const status = h("p", { role: "status", tabindex: -1 }), list = h("div");
  const element = h("div", { class: "letters" }, h("h3", null, "Dead letters"), status, list);
  let queue = "", requests = 0;
  /** @type {string|null|undefined} of the list that was requested; null after an error */
  let version;

  /** @param {any} error */
  function report(error) {
    fill(status, h("span", { class: "problem" }, prose(error.message)));
  }

  /**
   * @param {Letter} letter
   * @param {string} action
   * @param {string} done  the first word of the message after a success
   */
  async function act(letter, action, done) {
    const yes = action === "retry" || await confirm(page, `discard the dead letter ${letter.path}`);
    if (yes) {
      list.inert = true; // a double click must not reach the letter that moves up
      await post("dead_letter", { queue, action, yes, name: letter.name, created: letter.created })
        .then(() => fill(status, `${done} ${letter.name}.`), report);
      await load();
      list.inert = false;
      status.focus();
    }
  }

  /**
   * @param {Letter} letter
   * @param {string} title
   * @param {string} done
   */
  function button(letter, title, done) {
    return h("button", { "aria-label": `${title} ${letter.name}`,
      onclick: (/** @type {MouseEvent} */ event) => event.detail > 1 || act(letter, title.toLowerCase(), done) }, title);
  }

  /** @param {Letter} letter */
  function card(letter) {
    return h("article", null,
      h("div", { class: "line" }, path(letter.path), h("small", null, "failed ", since(letter.since), " ago"),
        page.write && h("span", { class: "actions" }, button(letter, "Retry", "Requeued"),
          button(letter, "Discard", "Discarded"))),
      h("dl", null, field("Reason", letter.reason), field("Data", letter.data)));
  }

  async function load() {
    const request = requests += 1;
    try {
      const { letters, total } = await get(`dead_letters?${new URLSearchParams({ queue })}`);
      if (request === requests) {
        fill(list, letters.map(card), total > letters.length && h("p", { class: "note" },
          prose(`${count(letters.length)} of ${count(total)} are shown. \`queue failed\` lists all that you may read.`)));
      }
    } catch (error) {
      version = null;
      report(error);
    }
  }

  return function (thing) {
    queue = thing.dead_letters_of || thing.path;
    if (thing.dead_version !== version) {
      version = thing.dead_version;
      load();
    }
    return (version !== undefined || status.hasChildNodes()) && element;
  };
}
