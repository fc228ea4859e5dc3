// The list of classes to select and paint with.

import { ask } from "./server.js";
import { $, guarded, make, swatch } from "./ui.js";
import { chooseTool, modes, route, state, tools, view } from "./workspace.js";

const GOLDEN_ANGLE = 137.5; // degrees of hue between new classes, which keeps any number of them apart
let shown = [];

export const isBackground = (id) => id === 0 && state.project?.classes[0].name === "background";

export function setClasses(classes, chosen) {
  shown = classes;
  const dims = classes === state.project?.classes && isBackground(0); // a color would tint all the footage
  const colors = classes.map(({ color }, id) => (dims && id === 0 ? [0, 0, 0] : color));
  view.setColors(colors);
  $("palette").replaceChildren(
    ...classes.map(({ name }, id) => {
      const onclick = () => {
        chooseClass(id);
        if (tools.tool === "arrow" || tools.tool === "point") chooseTool("brush");
      };
      const renaming = state.mode === modes.select ? { title: "Double-click to rename", ondblclick: guarded(() => rename(id)) } : {};
      return make("button", { onclick, ...renaming }, swatch(colors[id]), name, make("small", {}, id < 10 ? (id + 1) % 10 : ""));
    }),
  );
  $("search").hidden = classes.length <= 10; // these have digit keys
  $("search").value = "";
  chooseClass(Math.min(chosen, classes.length - 1));
}

export function chooseClass(id) {
  if (!shown[id]) return;
  tools.id = id;
  [...$("palette").children].forEach((button, place) => (button.ariaPressed = place === id));
}

// Shows the classes whose names contain the text, and returns the first of them.
function filter() {
  const text = $("search").value.trim().toLowerCase();
  const fits = shown.map(({ name }) => name.toLowerCase().includes(text));
  fits.forEach((isShown, id) => ($("palette").children[id].hidden = !isShown));
  return fits.indexOf(true);
}

async function save(classes, chosen) {
  await ask(route("classes"), { method: "PUT", json: { classes } });
  setClasses((state.project.classes = classes), chosen);
}

async function rename(id) {
  const name = prompt("New name", shown[id].name)?.trim();
  if (name) await save(shown.with(id, { ...shown[id], name }), id);
}

tools.picked = chooseClass;
$("add").onclick = guarded(async () => {
  const name = prompt("Name of the object", `object ${shown.length}`)?.trim();
  if (!name) return;
  const context = new OffscreenCanvas(1, 1).getContext("2d");
  context.fillStyle = `hsl(${shown.length * GOLDEN_ANGLE} 75% 50%)`;
  context.fillRect(0, 0, 1, 1);
  await save([...shown, { name, color: [...context.getImageData(0, 0, 1, 1).data.slice(0, 3)] }], shown.length);
});
$("search").oninput = filter;
$("search").onkeydown = ({ key }) => {
  if (key !== "Enter" && key !== "Escape") return;
  if (key === "Enter") chooseClass(filter());
  $("search").value = "";
  filter();
  $("canvas").focus();
};
