// How the plots tell servers apart: a colour and a line style for each, and the legend that names them.
import { fill, h } from "../../dom.js";
import { short } from "../../values.js";

const COLOURS = 7; // --server-1 to --server-7 in style.css

// The CSS border style and the dashes for dygraphs. With the colours, 21 servers look different.
const STYLES = [{ border: "solid", dashes: null }, { border: "dashed", dashes: [6, 3] }, { border: "dotted", dashes: [2, 2] }];

/**
 * The line of the server at this index: the CSS property that has its colour, and its style.
 * @param {number} index
 * @returns {{ colour: string, border: string, dashes: number[] | null }}
 */
export function line_of(index) {
  return { colour: `--server-${index % COLOURS + 1}`, ...STYLES[index % STYLES.length] };
}

/**
 * Fills a list with each server's line, name and value.
 * @param {HTMLElement} list
 * @param {string[]} names
 * @param {(number | null)[]} values
 */
export function legend(list, names, values) {
  fill(list, names.map((name, index) => {
    const { colour, border } = line_of(index);
    return h("li", null, h("i", { style: { "border-color": `var(${colour})`, "border-top-style": border } }),
      h("span", { title: name }, name), " ", h("b", null, short(values[index])));
  }));
}
