// The Draw mode: a model turns a label map, a sketch or the camera into images.

import { Camera } from "./camera.js";
import { Grid } from "./grid.js";
import { Live } from "./live.js";
import { setClasses } from "./palette.js";
import { ask, bytes } from "./server.js";
import { $, busy, guarded, make, say } from "./ui.js";
import { state, tools, view } from "./workspace.js";

let lives = []; // one for each seed
let camera = null;

const connect = (project, picture, options) => lives.push(new Live({ project, grid: tools.grid, picture, options }));
const configure = (options) => lives.forEach((live) => live.configure(options));

async function open(project) {
  const ticket = ++state.ticket;
  const query = new URLSearchParams({ project });
  const answers = await busy("Loading the model", Promise.all(["first", "first/map", "model"].map((path) => ask(`api/${path}?${query}`))));
  const [{ classes, width, height, brush, models }, ids, model] = await Promise.all([answers[0].json(), bytes(answers[1]), answers[2].json()]);
  if (ticket !== state.ticket) return;
  draw.leave();
  $("models").replaceChildren(...Object.entries(models).map(([id, name]) => new Option(name, id, false, id === project)));
  view.photo = null;
  setClasses(classes, brush.id);
  tools.size = $("size").value = brush.size;
  tools.open(new Grid(width, height, ids));
  connect(project, $("picture"), { seed: 0 });
  showOptions(model, query);
}

function showOptions({ seed, styles, classes, reference, camera: takesCamera }, query) {
  $("reseed").hidden = $("pair").hidden = !seed;
  $("camera").hidden = !takesCamera;
  $("styles").replaceChildren();
  const field = (text, input) => $("styles").append(make("label", {}, text, input));
  const choice = (text, options, chosen) => field(text, make("select", { onchange: ({ target }) => chosen(target.value) }, ...options));
  if (classes.length) choice("Draw", classes.map((name) => new Option(name.replaceAll("_", " "), name)), (name) => configure({ class_name: name }));
  if (reference) {
    const onchange = guarded(async ({ target }) => {
      const answer = await ask(`api/references?${query}`, { method: "POST", body: target.files[0] });
      configure({ reference: (await answer.json()).id });
    });
    field("Colors from", make("input", { type: "file", accept: "image/*", onchange }));
  }
  for (const { id, name, count } of styles) {
    const options = [new Option("any", ""), ...Array.from({ length: count }, (_, style) => new Option(style + 1, style))];
    choice(name, options, (style) => configure({ styles: { ...lives[0].options.styles, [id]: style ? Number(style) : undefined } }));
  }
}

// The camera takes the place of the canvas.
function showCamera(next) {
  camera?.close();
  camera = next;
  $("camera").ariaPressed = $("screen").hidden = Boolean(camera);
  $("seen").hidden = !camera;
}

export const draw = {
  tool: "brush",
  enter: (model = "") => open(model),
  changed: (box) => lives.forEach((live) => live.send(box)),
  leave() {
    showCamera(null);
    for (const live of lives) live.close();
    lives = [];
    $("picture").hidden = $("second").hidden = true;
    $("pair").ariaPressed = false;
  },
};

$("models").onchange = guarded(() => open($("models").value));
$("reseed").onclick = () => lives.forEach((live) => live.configure({ seed: live.options.seed + lives.length }));
$("pair").onclick = () => {
  const [{ project, options }, second] = lives;
  if (second) lives.pop().close();
  else connect(project, $("other"), { ...options, seed: options.seed + 1 });
  $("pair").ariaPressed = !second;
  $("second").hidden = Boolean(second);
};
$("camera").onclick = () => {
  const [live] = lives;
  const ended = (text) => {
    showCamera(null);
    live.send();
    if (text) say(text, true);
  };
  if (camera) return ended();
  showCamera(new Camera({ project: live.project, picture: live.picture, ended, video: $("seen"), options: () => live.options }));
  camera.open().catch((error) => ended(`Camera: ${error.message}`));
};
