// What all modes share: the open project and frame, the canvas and its tools.
//
// A mode is an object with some of these members:
//   tool, gestures   the first tool, and the handlers of its own tools by name
//   enter(video), leave()
//   save()           what Save video does; canSave() tells whether there is anything
//   progressed(job), finished(job)   while a job of the project runs, and after it
//   reconnected()    after the server was restarted, which loses its drafts
//   brush            the share of the frame's longer side that its brush covers at first
//   load(index)      fetches a frame: { ids, under, version, photo }; show(frame) follows once it is on the canvas
//   maps             the route under which painted maps are saved; saved(answer) follows each save
//   clear()          takes back what it has drawn besides the painted map
//   changed(box)     during a stroke
//   marks()          its elements on the timeline
//   ghosts()         canvases to lay over the frame; draw(context, unit) draws over those

import { Grid, UNKNOWN } from "./grid.js";
import { Saver, ask, bytes, read } from "./server.js";
import { costs, path } from "./snap.js";
import { Tools } from "./tools.js";
import { $, all, busy, guarded, say } from "./ui.js";
import { View } from "./view.js";

const BRUSH_PIXELS = 16;

export const modes = {};
// `frame` is the one that is painted on; `reel` is what the timeline plays, and `time` its frame.
export const state = { project: null, mode: {}, frame: 0, reel: null, time: 0, ticket: 0, isPlaying: false };
export const saver = new Saver();
export const view = new View($("canvas"), (context, unit) => state.mode.draw?.(context, unit));
export const tools = new Tools(view, { changed: (box) => state.mode.changed?.(box), finished: saveMap });

export const route = (rest) => `api/projects/${state.project.id}/${rest}`;
export const announce = (event) => dispatchEvent(new Event(event));
const mapRoute = () => route(`${state.mode.maps}/${state.frame}`);
const histories = new Map(); // of the frame that each mode showed last, so that Undo still works after a look at another mode
const brushSizes = new Map(); // as the user left them, by mode
let numVisits = 0;

export const isWorking = () => state.project?.job?.state === "running";
export const reelOf = (id) => state.project.reels.find((reel) => reel.id === id);
export const savedReels = () => state.project.reels.filter(({ file }) => file);
export const canBeChecked = ({ frames }) => frames > 1;

// The modes that fit what the project holds; `false` for those that have nothing to show yet.
export function offers() {
  const { videos, has_maps: hasMaps, frames, is_drive: isDrive, mayBeDrive, job, spread, reels } = state.project;
  const anywhere = { check: reels.some(canBeChecked), result: savedReels().length > 0 };
  if (videos.length) return videos.length === 2 ? { learn: true, ...anywhere } : anywhere;
  if (hasMaps) return { street: true, ...anywhere };
  if (frames === 1) return { animate: true, depth: true, select: true, edit: spread, ...anywhere };
  // That a clip is a drive may turn out late. A tab that only appeared then would move the others under the pointer.
  const street = Boolean(isDrive || mayBeDrive || job?.kind === "street");
  return { select: true, edit: spread, loop: true, street, learn: true, ...anywhere };
}

function firstMode() {
  const { videos, has_maps: hasMaps, has_change: hasChange, spread, frames, painted, note } = state.project;
  if (hasChange && offers().learn) return "learn";
  if (videos.length) return "check";
  if (hasMaps) return note && frames > 1 && !savedReels().length ? "check" : "street"; // the note doubts that they show a street
  return spread ? "edit" : frames === 1 && !painted.length ? "animate" : "select";
}

export async function openProject(id, mode, video, isRevisit = false) {
  await saver.flush();
  const project = await read(`api/projects/${id}`);
  state.mode.leave?.();
  Object.assign(state, { project, mode: {}, reel: null, isPlaying: false, frame: Math.min(project.frame, project.frames - 1) });
  saver.open(route(""), project.versions);
  histories.clear();
  brushSizes.clear();
  announce("opened");
  await enter(offered(mode), video, isRevisit);
  if (project === state.project) announce("shown");
}

const offered = (mode) => (offers()[mode] === true ? mode : firstMode());

// Shows what the address names, after a reload or a step through the browser's history.
export async function revisit() {
  const [wanted, mode, video] = location.hash.slice(1).split("/");
  for (const dialog of all("dialog")) dialog.close();
  try {
    if (wanted === ":draw" || !wanted) await enter(wanted ? "draw" : "start", mode, true);
    else if (wanted === state.project?.id) await enter(offered(mode), video, true);
    else await openProject(wanted, mode, video, true);
  } catch (error) {
    if (wanted !== state.project?.id) await guarded(enter)("start", undefined, true);
    say(error.message, true);
  }
}

export async function rename(id, name) {
  const wanted = prompt("Name of the project", name)?.trim();
  if (!wanted) return;
  await ask(`api/projects/${id}/name`, { method: "PUT", json: { name: wanted } });
  if (state.project?.id === id) await refresh();
}

// All that is made from the project's files waits for this, and so is made from what the page shows.
export async function confirmSaved() {
  await state.mode.pending;
  await saver.confirm();
}

// Fetches what a job may have changed.
export async function refresh() {
  const { project } = state;
  const fresh = await read(`api/projects/${project.id}`);
  for (const name of ["name", "stem", "job", "spread", "learned", "films", "doubts", "overlooked", "reels", "classes", "is_drive"]) project[name] = fresh[name];
  announce("updated");
}

// Each screen is a step of the browser's history, unless the user has come back to it.
export async function enter(name, video, isRevisit = false) {
  await saver.flush();
  state.mode.leave?.();
  const mode = modes[name];
  brushSizes.set(state.mode, tools.size);
  const firstSize = mode.brush ? mode.brush * Math.max(state.project.width, state.project.height) : BRUSH_PIXELS;
  tools.size = $("size").value = brushSizes.get(mode) ?? Math.ceil(firstSize);
  Object.assign(state, { mode, ticket: state.ticket + 1 });
  if (name === "start" || name === "draw") state.project = null;
  Object.assign(tools, { grid: null, gestures: mode.gestures ?? {}, outline: null, erased: UNKNOWN });
  Object.assign(view, { ghosts: [], photo: null, original: null, grid: null });
  view.context.reset();
  document.body.dataset.mode = name;
  for (const element of all("[data-in]")) element.classList.toggle("shown", element.dataset.in.split(" ").includes(name));
  for (const button of all("nav button")) button.ariaPressed = button.dataset.mode === name;
  const isNewScreen = !isRevisit && history.state !== addressOf();
  if (isNewScreen) history.pushState(null, "");
  remember(video);
  say("");
  announce("entered");
  announce("updated");
  chooseTool(mode.tool);
  await prepare(mode, video);
  if (mode === state.mode && mode.load) await openFrame(state.frame);
}

// Until a mode has loaded, its panel still has the settings of another project, or none, and so takes no input.
async function prepare(mode, video) {
  const visit = ++numVisits;
  $("panel").inert = true;
  try {
    await mode.enter?.(video);
  } finally {
    if (visit === numVisits) $("panel").inert = false;
  }
}

function addressOf(video) {
  const { mode } = document.body.dataset;
  const parts = state.project ? [state.project.id, mode, video] : mode === "draw" ? [":draw", video] : [];
  return `#${parts.filter(Boolean).join("/")}`;
}

// The address says what is shown, so that a reload shows it again.
export const remember = (video) => history.replaceState(addressOf(), "", addressOf(video));

export async function openFrame(index) {
  const ticket = ++state.ticket;
  await saver.flush();
  if (ticket !== state.ticket || !state.mode.load) return;
  const original = new Image();
  original.src = `${state.project.reels[0].url}${index}`;
  const [found] = await busy("Loading the frame", Promise.all([state.mode.load(index), original.decode()]));
  if (ticket !== state.ticket) return; // another frame or mode was opened since
  state.frame = state.time = index;
  saver.loaded(mapRoute(), found.version);
  Object.assign(view, { original, photo: found.photo ?? original, ghosts: [] });
  const { width, height, reels } = state.project;
  const earlier = histories.get(state.mode);
  tools.open(new Grid(width, height, found.ids, found.under), reels[0].pixel_aspect, earlier?.path === mapRoute() && earlier.history);
  histories.set(state.mode, { path: mapRoute(), history: tools.history });
  state.mode.show?.(found);
  announce("updated");
  snap();
  if (!state.isPlaying) await showGhosts();
}

export async function readMap(index) {
  const answer = await ask(route(`${state.mode.maps}/${index}`));
  return { ids: await bytes(answer), version: answer.headers.get("X-Version") };
}

function saveMap() {
  const [{ mode }, { ids }] = [state, tools.grid];
  if (!mode.maps) return;
  saver.plan(mapRoute(), () => ({ body: ids.slice() }), (answer) => {
    mode.saved(answer);
    announce("updated");
  });
}

export async function showGhosts() {
  const { ticket } = state;
  const ghosts = (await state.mode.ghosts?.()) ?? [];
  if (ticket !== state.ticket) return;
  view.ghosts = ghosts;
  view.draw();
}

export function snap() {
  const [{ width, height }, { original }] = [state.project, view];
  let cost;
  tools.outline = $("snap").checked ? (from, to) => path((cost ??= costs(original, width, height)), width, height, from, to) : null;
}

export function chooseTool(name) {
  view.showsMap = !(name === "move" && tools.gestures.move);
  tools.choose(name);
  document.body.dataset.using = name;
  for (const button of all("[data-tool]")) button.ariaPressed = button.dataset.tool === name;
}
