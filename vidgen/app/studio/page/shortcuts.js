// The keyboard.

import { edit, objects } from "./edit.js";
import { chooseClass } from "./palette.js";
import { step } from "./timeline.js";
import { $ } from "./ui.js";
import { chooseTool, state, tools } from "./workspace.js";

const TAP_MS = 300; // Space plays if it is released sooner, and pans while it is held
const TOOLS = { q: "select", a: "arrow", t: "point", v: "move", b: "brush", e: "eraser", l: "line", p: "polygon", f: "fill", i: "pick" };
const CONTROLS = { s: "snap", u: "unsure", o: "onion", k: "key", h: "hold", w: "compare", "?": "help" };
let spaceAt = 0;

const press = (control) => control.offsetParent && control.click(); // only what this mode shows
const scaleBy = (factor) => () =>
  state.mode === edit ? objects.change("scale", factor) : tools.transform(({ scale }) => ({ scale: scale * factor }));
const rotateBy = (degrees) => () =>
  state.mode === edit ? objects.change("rotate", degrees) : tools.transform(({ angle }) => ({ angle: angle + (degrees * Math.PI) / 180 }));
const remove = ({ shiftKey }) => (state.mode === edit ? press($(shiftKey ? "hide" : "remove")) : tools.remove());

const ACTIONS = {
  d: () => (state.mode === edit ? objects : tools).duplicate(),
  "[": () => tools.resize(1 / 1.2),
  "]": () => tools.resize(1.2),
  "/": () => $("search").focus(),
  "+": scaleBy(1.1),
  "=": scaleBy(1.1),
  "-": scaleBy(1 / 1.1),
  ",": rotateBy(-5),
  ".": rotateBy(5),
  " ": ({ repeat }) => {
    if (!repeat) spaceAt = performance.now();
    tools.holdsSpace = true;
  },
  enter: () => tools.close(),
  escape: () => chooseTool(tools.tool),
  delete: remove,
  backspace: remove,
  arrowleft: ({ shiftKey }) => step(-1, shiftKey),
  arrowright: ({ shiftKey }) => step(1, shiftKey),
};

// Whether the focused control needs the key itself.
function isTaken({ target, key }) {
  if (target.closest("dialog, select, [type=number], [type=search], [type=text]")) return true;
  if (key.startsWith("Arrow")) return target.matches("aside [type=range], #wipe");
  return (key === " " || key === "Enter") && target.matches("button, a, summary, [type=checkbox]");
}

addEventListener("keydown", (event) => {
  if (!tools.grid || isTaken(event)) return;
  const key = event.key.toLowerCase();
  const hasControl = event.ctrlKey || event.metaKey;
  if (hasControl && key === "z") press($(event.shiftKey ? "redo" : "undo"));
  else if (hasControl || event.altKey) return;
  else if (/^\d$/.test(key)) chooseClass((Number(key) + 9) % 10);
  else if (TOOLS[key]) press(document.querySelector(`[data-tool=${TOOLS[key]}]`));
  else if (CONTROLS[key]) press($(CONTROLS[key]));
  else if (ACTIONS[key]) ACTIONS[key](event);
  else return;
  event.preventDefault();
});
addEventListener("keyup", ({ key }) => {
  if (key !== " " || !tools.holdsSpace) return;
  tools.holdsSpace = false;
  if (performance.now() - spaceAt < TAP_MS && !tools.panning) press($("play"));
});
// After a click with the mouse, Space plays instead of pressing that button again.
addEventListener("click", ({ target, detail }) => detail && target.closest("button")?.blur());
