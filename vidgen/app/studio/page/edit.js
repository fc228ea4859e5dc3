// The Edit mode: the canvas shows the frame as it will be saved.

import { choose, send } from "./files.js";
import { begin } from "./jobs.js";
import { isEdited } from "./keys.js";
import { Objects } from "./objects.js";
import { isBackground, setClasses } from "./palette.js";
import { ask, bytes } from "./server.js";
import { clipReel, mark, mount } from "./timeline.js";
import { $, all, busy, coalesced, markChoice, onChoice, say } from "./ui.js";
import { stencil } from "./view.js";
import { offerWipe } from "./wipe.js";
import { isWorking, route, saver, state, tools, view } from "./workspace.js";

const PAST = [230, 60, 40, 255];
const FUTURE = [40, 170, 70, 255];
const ONION_SECONDS = 0.25;

const edits = () => ({ objects: objects.objects.filter(isEdited), matte: state.project.matte, background: state.project.background });

// The edited label map, the layer painted over it, and where each object is.
async function readMaps(index) {
  const asked = [...objects.objects];
  const answer = await ask(route(`moments/${index}`), { method: "POST", json: { objects: asked } });
  const both = await bytes(answer);
  const states = new Map(JSON.parse(answer.headers.get("X-Objects")).map((found, place) => [asked[place], found]));
  return { under: both.slice(0, both.length / 2), ids: both.slice(both.length / 2), states, version: answer.headers.get("X-Version") };
}

const readPreview = async (index) => createImageBitmap(await (await ask(route(`previews/${index}`), { method: "POST", json: edits() })).blob());

const locate = coalesced(async () => {
  const { grid } = tools;
  if (state.mode !== edit || !grid) return;
  const { under, states } = await readMaps(state.frame);
  grid.under = under;
  if (grid === tools.grid) objects.show(states);
});

const render = coalesced(async () => {
  const [{ grid }, asked] = [tools, state.project && JSON.stringify(edits())];
  if (state.mode !== edit) return;
  const photo = await busy("Rendering the preview", readPreview(state.frame));
  if (grid !== tools.grid) return;
  view.photo = photo;
  if (asked === JSON.stringify(edits()) && !objects.grabbed) objects.cutout = null;
  view.draw();
});

function changed() {
  saver.plan(route("edits"), () => ({ json: edits() }));
  render();
}

function showBackground() {
  const { background } = state.project;
  const kind = !background || background === "blur" ? background : background.startsWith("#") ? "color" : "file";
  markChoice($("background"), kind);
  $("tint").hidden = kind !== "color";
  if (kind === "color") $("color").value = background;
}

function setBackground(background) {
  state.project.background = background;
  showBackground();
  changed();
}

export const objects = new Objects({ locate, changed });

export const edit = {
  tool: "move",
  gestures: { move: objects },
  maps: "layers",
  save: () => begin("film?over=true"),
  canSave: () => !isWorking(),
  enter() {
    mount(clipReel(), state.frame);
    offerWipe(["Before", "After"]);
    showBackground();
    setClasses(state.project.classes, 1);
    this.isNew = true;
    $("object").disabled = true; // until the frame has loaded, and the object is located in it
    say("Remove, blur or pixelate an object, or drag it to another place.");
  },
  async load(index) {
    const [maps, photo] = await Promise.all([readMaps(index), this.isNew ? null : readPreview(index)]); // the first is slow
    return { ...maps, photo };
  },
  show({ states, under }) {
    objects.cutout = null;
    objects.show(states);
    if (this.isNew && state.project.named !== undefined) {
      objects.add({ classes: [state.project.named] });
      delete state.project.named;
    } else if (this.isNew && !objects.objects.length) {
      const classes = [...new Set(under)].filter((id) => state.project.classes[id] && !isBackground(id));
      if (classes.length === 1) objects.add({ classes }); // the only object needs no click
    }
    if (this.isNew && (edits().objects.length || state.project.layers.length || state.project.background)) render();
    this.isNew = false;
  },
  saved({ painted }) {
    state.project.layers = painted;
    render();
  },
  marks: () => [...state.project.layers.map((frame) => mark("painted", frame, `Painted from frame ${frame} on`)), ...objects.marks()],
  ghosts() {
    if (!$("onion").checked) return [];
    const [{ project, frame }, now] = [state, tools.grid.under];
    const step = Math.ceil(project.rate * ONION_SECONDS);
    const around = [[frame - step, PAST], [frame + step, FUTURE]].filter(([index]) => index >= 0 && index < project.frames);
    const isEdge = (map, place, x, y) => (x && map[place] !== map[place - 1]) || (y && map[place] !== map[place - project.width]);
    return Promise.all(
      around.map(async ([index, color]) => {
        const { under } = await readMaps(index);
        return stencil(project, color, (...at) => isEdge(under, ...at) && !isEdge(now, ...at)); // only what moves
      }),
    );
  },
  draw: (context, unit) => tools.tool === "move" && objects.draw(context, unit),
};

addEventListener("opened", () => {
  objects.open(state.project);
  for (const input of all("#matte input")) {
    const property = input.type === "checkbox" ? "checked" : "valueAsNumber";
    input[property] = state.project.matte[input.name];
    input.onchange = () => {
      if (!input.reportValidity()) return;
      state.project.matte[input.name] = input[property];
      changed();
    };
  }
});
addEventListener("updated", () => ($("paints").disabled = state.mode === edit && !state.project.learned));

onChoice($("background"), (kind) => {
  if (kind === "file") choose($("background-file"), async (files) => setBackground(await send(route("files"), files)));
  else setBackground(kind === "color" ? $("color").value : kind || null);
});
$("color").onchange = () => setBackground($("color").value);
onChoice($("layers"), (layer) => begin("layer", { layer, objects: objects.object ? [objects.object] : [] }));
