// The Select mode: clicks and boxes become outlines, which the brushes correct.

import { UNKNOWN } from "./grid.js";
import { begin } from "./jobs.js";
import { isBackground, setClasses } from "./palette.js";
import { ask, bytes, post } from "./server.js";
import { clipReel, mark, mount } from "./timeline.js";
import { $, busy, coalesced, guarded, say } from "./ui.js";
import { dot, stencil } from "./view.js";
import { announce, enter, readMap, route, state, tools, view } from "./workspace.js";

const UNSURE = [255, 255, 255, 170];
const REST_MS = 400; // on a frame, before it is prepared for clicks
let resting;

const outline = (json) => ask(route(`outlines/${state.frame}`), { method: "POST", json });

// Work that nobody has asked for. Its failure is no news on another screen.
const inBackground = (action) => coalesced(async () => {
  try {
    await action();
  } catch (error) {
    if (state.mode === select) throw error;
  }
});

const prepare = inBackground(() => state.mode === select && tools.tool === "select" && busy("Preparing the frame", outline({})));

// Clicks refine one outline until something else is painted. They are kept with its step of the history, so Undo takes one back.
function lastPrompt() {
  const prompt = tools.history?.done.at(-1)?.prompt;
  return prompt?.id === tools.id ? prompt : null;
}

async function refine(grid, { x, y }, box, isOutside) {
  if (grid !== tools.grid) return;
  const { id, history } = tools;
  const last = box ? null : lastPrompt();
  const earlier = last && !last.erases ? last : { id, box, points: [], before: grid.ids.slice(), erases: isOutside };
  const prompt = { ...earlier, points: box ? [] : [...earlier.points, [x, y, earlier.erases || !isOutside]] };
  const answer = await outline({ points: prompt.points, box: prompt.box });
  const mask = await bytes(answer);
  if (grid !== tools.grid) return;
  if (!mask.includes(1)) return say("No object was found there. Try a box around it.", true);
  const step = tools.step(() => {
    grid.ids.set(prompt.before.map((old, place) => (!mask[place] ? old : !prompt.erases ? id : old === id ? tools.erased : old)));
    return grid.box;
  });
  if (step || earlier === last) history.done.at(-1).prompt = prompt;
  say(answer.headers.get("X-Note") || "Press Track to follow it through the clip.");
}

const gesture = {
  down(place, { altKey }) {
    Object.assign(this, { from: place, to: place, altKey });
  },
  drag(place) {
    if (!this.from) return;
    const [a, b] = [this.from, (this.to = view.inside(place))];
    view.marks = [a, { x: b.x, y: a.y }, b, { x: a.x, y: b.y }, a];
  },
  up() {
    const [{ from: a, to: b, altKey }, { grid }] = [this, tools];
    if (!a) return;
    [this.from, view.marks] = [null, []];
    const box = view.isNear(a, b) ? null : [Math.min(a.x, b.x), Math.min(a.y, b.y), Math.max(a.x, b.x), Math.max(a.y, b.y)];
    select.pending = busy("Finding the outline", select.pending.then(guarded(() => refine(grid, a, box, altKey))));
  },
};

const lookForDrive = inBackground(async () => {
  const { project } = state;
  if (!project || project.is_drive !== null || project.frames < 2) return;
  Object.assign(project, await post(route("drive")));
  project.mayBeDrive = project.is_drive === null; // the network that can tell is missing
  announce("updated");
});

export const select = {
  tool: "select",
  gestures: { select: gesture },
  maps: "maps",
  pending: Promise.resolve(),
  load: readMap,
  enter() {
    mount(clipReel(), state.frame);
    lookForDrive();
    setClasses(state.project.classes, isBackground(0) ? 1 : 0);
    say(state.project.spread ? "Correct the outlines in any frame, then track again." : "Click the object that you want to edit, or type its name.");
  },
  show({ ids }) {
    tools.erased = isBackground(0) && !ids.includes(UNKNOWN) ? 0 : UNKNOWN; // tracking keeps a complete map exactly
    clearTimeout(resting);
    if (!state.isPlaying) resting = setTimeout(prepare, REST_MS);
  },
  saved: ({ painted }) => (state.project.painted = painted),
  marks: () => state.project.painted.map((frame) => mark("painted", frame, `Selected in frame ${frame}`)),
  async ghosts() {
    if (!$("unsure").checked) return [];
    const guesses = await bytes(await ask(route(`guesses/${state.frame}`)));
    return [stencil(state.project, UNSURE, (place, x, y) => guesses[place] && (x + y) % 8 < 2)];
  },
  draw(context, unit) {
    const { points = [], erases } = lastPrompt() ?? {};
    for (const [x, y, isInside] of points) dot(context, unit, { x, y }, isInside && !erases ? "#2fbf71" : "#e5484d");
  },
};

addEventListener("updated", () => ($("drive").hidden = !state.project?.is_drive));
$("to-street").onclick = guarded(() => enter("street", "new"));
$("track").onclick = () => begin("spread");
$("find").onsubmit = (event) => {
  event.preventDefault();
  begin("find", { words: $("words").value });
};
