// Elements. Names and data of nodes come from strangers: here they become text nodes and attributes, never HTML.

/**
 * h("a", { class: "path", href, onclick }, "text", child, [more]). What is null or false is left out. `style` is an
 * object of properties, for the page's policy forbids the attribute; so is `value`, which is set as a property.
 */
export function h(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    set(element, name, value);
  }
  element.append(...nodes(children));
  return element;
}

function set(element, name, value) {
  if (name.startsWith("on")) {
    element.addEventListener(name.slice(2), value);
  } else if (name === "style") {
    for (const [property, of] of Object.entries(value)) {
      element.style.setProperty(property, of);
    }
  } else if (name === "value") {
    element.value = value;
  } else if (name.startsWith("aria-") && value != null) {
    element.setAttribute(name, String(value)); // there, "false" says something
  } else if (value != null && value !== false) {
    element.setAttribute(name, value === true ? "" : value);
  }
}

// Characters that nobody sees, and those that turn around what stands behind them, so that one name seems to be another.
// They are those that a terminal is not given either (lua/zklua/base/escape.lua).
const UNSEEN = /[\u0080-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e007f}]/gu;

/** A text with those as what they are: "\u{202E}". */
function visible(text) {
  return String(text).replace(UNSEEN, (letter) => `\\u{${letter.codePointAt(0).toString(16).toUpperCase()}}`);
}

function nodes(children) {
  return children.flat(Infinity).filter((one) => one != null && one !== false)
    .map((one) => (one instanceof Node ? one : visible(one)));
}

/** Puts these in place of all that is in it. */
export function fill(element, ...children) {
  element.replaceChildren(...nodes(children));
  return element;
}

/** A message whose `commands` stand between backticks, as the terminal has them. */
export function prose(text) {
  return (text || "").split("`").map((part, i) => (i % 2 === 1 ? h("code", null, part) : part));
}

const calm = matchMedia("(prefers-reduced-motion: reduce)");

/** Has an element light up for a moment, because it is new or says something else. */
export function freshen(element) {
  if (!calm.matches && element.isConnected) {
    element.animate({ backgroundColor: ["var(--fresh)", "transparent"] }, 1500);
  }
}

/** Writes a text into an element that may have it already; a change is seen. */
export function write(element, text) {
  text = text == null ? "" : visible(text);
  if (element.textContent !== text) {
    const is_new = element.textContent === "";
    element.textContent = text;
    if (!is_new) {
      freshen(element);
    }
  }
}
