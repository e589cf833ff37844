// Lists that people read while they change: a row keeps its place, what is new comes at the end, and what has gone stays
// for a while, as such.
import { freshen } from "./dom.js";

const GONE = 20; // seconds that a row stays after its thing has gone

/**
 * Keeps the children of `parent` as one { element, update(item), gone() } for each item, which make(item) gives; `gone` is
 * optional. Returns show(items): each item has a `key`, or key(item) tells it. With show(items, compare), rows move
 * into that order.
 */
export function rows(parent, make, key) {
  const known = new Map(); // key -> row
  let is_first = true;

  function remove(name, row) {
    if (parent.matches(":hover, :focus-within")) { // somebody reads there
      row.timer = setTimeout(remove, 2000, name, row);
    } else {
      known.delete(name);
      row.element.remove();
    }
  }

  function part(name, row) {
    if (!row.timer) {
      row.element.classList.add("gone");
      row.gone?.();
      row.timer = setTimeout(remove, GONE * 1000, name, row);
    }
  }

  function come(name, item) {
    let row = known.get(name);
    if (!row) {
      row = make(item);
      known.set(name, row);
      parent.append(row.element);
      if (!is_first) {
        freshen(row.element);
      }
    } else if (row.timer) {
      clearTimeout(row.timer);
      row.timer = null;
      row.element.classList.remove("gone");
    }
    row.update(item);
  }

  function arrange(elements) { // a row that is moved loses the focus, so only misplaced ones are
    elements.reduceRight((next, element) => {
      if (next && element.nextSibling !== next) {
        next.before(element);
      }
      return element;
    }, null);
  }

  return function (items, compare) {
    const here = new Set(items.map(key));
    items.forEach((item) => come(key(item), item));
    known.forEach((row, name) => here.has(name) || part(name, row));
    if (compare) {
      arrange([...items].sort(compare).map((item) => known.get(key(item)).element));
    }
    is_first = false;
  };
}
