// Elements, the status line and the busy sign.

export const $ = (name) => document.getElementById(name);
export const all = (selector) => [...document.querySelectorAll(selector)];

export function make(tag, { style, ...properties } = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  Object.assign(element.style, style);
  element.append(...children);
  return element;
}

export const swatch = (color) => make("i", { style: { background: `rgb(${color.join(" ")})` } });
export const capitalized = (text) => text.replace(/^./, (first) => first.toUpperCase());
export const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

// A group of buttons of which one is pressed.
export function markChoice(group, value) {
  for (const button of group.children) button.ariaPressed = button.value === String(value ?? "");
}

export function onChoice(group, chosen) {
  group.onclick = guarded(({ target }) => target.closest("button") && chosen(target.closest("button").value));
}

export const icon = (name) => {
  const space = "http://www.w3.org/2000/svg";
  const [svg, use] = ["svg", "use"].map((tag) => document.createElementNS(space, tag));
  use.setAttribute("href", `#i-${name}`);
  svg.append(use);
  return svg;
};

// `accept()` is the answer to a refused loss, if the text is about one.
export function say(text, isBad = false, accept = null) {
  Object.assign($("accept"), { hidden: !accept, onclick: accept && guarded(accept) });
  $("retry").hidden = true;
  $("status").textContent = text;
  $("status").classList.toggle("bad", isBad);
}

export const guarded = (action) => async (...values) => {
  try {
    return await action(...values);
  } catch (error) {
    say(error.message, true);
    if (error.mayPass) Object.assign($("retry"), { hidden: false, onclick: () => guarded(action)(...values) });
  }
};

// Ignores a call while one with the same values runs, as the second click of a double click makes.
export function once(action) {
  const running = new Set();
  return async (...values) => {
    const key = JSON.stringify(values);
    if (running.has(key)) return;
    running.add(key);
    try {
      return await action(...values);
    } finally {
      running.delete(key);
    }
  };
}

const waits = new Map();

// Shows the busy sign until a promise settles.
export function busy(text, promise) {
  const show = () => ($("busy").textContent = [...waits.values()].at(-1) ?? "");
  waits.set(promise, text);
  show();
  return promise.finally(() => {
    waits.delete(promise);
    show();
  });
}

// Runs a slow action one call at a time. Of the calls that arrive meanwhile, only the last one runs.
export function coalesced(action) {
  let [running, next] = [null, null];
  const run = async () => {
    while (next) {
      const values = next;
      next = null;
      await guarded(action)(...values);
    }
    running = null;
  };
  return (...values) => {
    next = values;
    return (running ??= run());
  };
}
