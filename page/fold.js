// Rows of a table that fold out: below each is what more there is to say about it.
import { fill, h } from "./dom.js";

let ids = 0; // for aria-controls

/**
 * A <tbody> with a row of these cells, and one below it that more() fills when somebody wants it. Returns
 * { element, button, show }: the button belongs into the first cell, and show() makes what is folded out anew.
 */
export function fold(cells, more) {
  const id = `more-${ids += 1}`;
  const place = h("td", { colspan: cells.length }), below = h("tr", { id, class: "more", hidden: true }, place);

  function show() {
    if (!below.hidden) {
      const focused = document.activeElement, at = [...place.querySelectorAll("a, button")].indexOf(focused);
      fill(place, more());
      if (place.contains(focused)) {
        focused.focus({ preventScroll: true });
      } else if (at >= 0) {
        place.querySelectorAll("a, button")[at]?.focus(); // who goes there by keys goes on from there
      }
    }
  }
  const button = h("button", { class: "fold", "data-row": true, "aria-expanded": false, "aria-controls": id,
    onclick: () => {
      below.hidden = !below.hidden;
      button.setAttribute("aria-expanded", String(!below.hidden));
      show();
    } });
  const row = h("tr", { onclick: (event) => // also beside the button, unless somebody has marked a text to copy it
    event.target.closest("a, button") || String(getSelection()) || button.click() }, cells);
  return { element: h("tbody", { class: "thing" }, row, below), button, show };
}
