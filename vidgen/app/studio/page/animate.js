// The Animate mode: switches, clicks, words, arrows and brushes steer the motion of a photo, whose loop plays on the canvas.

import { downloadMade } from "./downloads.js";
import { choose, send, takeDrops } from "./files.js";
import { Snapshots } from "./grid.js";
import { begin } from "./jobs.js";
import { setClasses } from "./palette.js";
import { Pull, thingAt } from "./pull.js";
import { Refusal, post } from "./server.js";
import { unmount } from "./timeline.js";
import { $, busy, capitalized, coalesced, guarded, make, markChoice, onChoice, say, swatch } from "./ui.js";
import { dot, outlined, spotlight } from "./view.js";
import { watch } from "./watch.js";
import { offerWipe, setWipe } from "./wipe.js";
import { chooseTool, confirmSaved, isWorking, readMap, route, saver, state, view } from "./workspace.js";

const BRUSHES = [{ name: "Stays still", color: [229, 72, 77] }, { name: "Moves", color: [47, 191, 113] }, { name: "Sways", color: [240, 180, 41] }];
const GROUPS = { sky: "Sky", water: "Water", wind: "Wind", hair: "Hair", flakes: "Snow and petals", flames: "Flames", smoke: "Smoke and steam", light: "Light", boats: "Floating things", breath: "Breathing" };
const HEAD = 12; // of an arrow, in pixels of the screen
const MOORING = 0.1; // of the photo's width; a floating thing that is dragged farther gets an arrow
let draft = null; // the latest answer of the server
let photo = null;
let movement = "sway";
let fallback = null; // the settings to return to if the preview refuses the latest changes
const fresh = new Set(); // arrows that no preview has followed yet

const render = coalesced(async () => {
  const { ticket, project } = state;
  if (state.mode !== animate) return;
  if (project.loop.like) return showStill(); // a preview would have to learn the clip
  const [earlier, drawn] = [fallback, [...fresh]];
  fallback = null;
  try {
    const answer = await busy("Rendering the preview", saver.flush().then(() => post(`api/projects/${project.id}/loop/draft`)));
    if (ticket !== state.ticket || project.loop.like) return;
    draft = answer;
    takeBackStrays(drawn);
    showSettings();
    await watch(draft.loop, draft.map, ["What moves", "Loop"]);
  } catch (error) {
    if (ticket !== state.ticket) return;
    if (earlier && error instanceof Refusal) saveLoop(earlier, render);
    else showStill();
    throw Object.assign(error, earlier && { mayPass: false }); // the change is gone, so there is nothing to try again
  }
});

const isSame = (arrow, other) => String(arrow) === String(other);

// A new arrow that steers nothing goes. An older one stays, since it may steer again once another change is undone.
function takeBackStrays(drawn) {
  for (const arrow of drawn) fresh.delete(arrow);
  const refused = draft.strays.filter(([stray]) => drawn.some((arrow) => isSame(arrow, stray)));
  if (!refused.length) return;
  draft.strays = draft.strays.filter((stray) => !refused.includes(stray));
  save(state.project.arrows.filter((arrow) => !refused.some(([stray]) => isSame(arrow, stray))));
  const { history } = gesture;
  if (history.done.at(-1)?.old === JSON.stringify(state.project.arrows)) history.done.pop();
  say(`The arrow was taken back. ${capitalized(refused[0][1])}`, true);
}

// In place of a loop that cannot be made.
function showStill() {
  draft = draft && { groups: draft.groups };
  unmount();
  offerWipe(null);
  view.photo = photo;
  showSettings();
}

function showSettings() {
  if (state.mode !== animate) return;
  const { loop } = state.project;
  $("found").textContent = draft?.description ? `${capitalized(draft.description)}.` : "";
  if (loop.like) $("found").textContent = "What is like the clip, or what you point at. Save video learns the clip, in a few minutes.";
  const forget = make("button", { onclick: () => change({ like: null }), title: "Take it back" }, loop.like?.split("/")[1], make("small", {}, "✕"));
  $("liked").replaceChildren(...(loop.like ? [forget] : []));
  $("like").hidden = $("camera-path").hidden = $("strength").parentElement.hidden = Boolean(loop.like);
  const strays = (draft?.strays ?? []).map(([, reason]) => `An arrow is left out; click it to remove it. ${capitalized(reason)}.`);
  $("missing").textContent = [capitalized(draft?.note ?? ""), ...strays].filter(Boolean).join(" ");
  const toggle = ({ name, color }) => {
    const onchange = ({ target }) => change({ off: [...loop.off.filter((other) => other !== name), ...(target.checked ? [] : [name])] });
    const checked = !loop.off.includes(name);
    const strength = make("input", {
      type: "range", min: 0.25, max: 3, step: 0.25, value: loop.strengths[name] ?? 1,
      ariaLabel: `Strength: ${GROUPS[name]}`, disabled: !checked, hidden: Boolean(loop.like),
      onchange: ({ target }) => change({ strengths: { ...loop.strengths, [name]: Number(target.value) } }),
    });
    return make("div", {}, make("label", {}, swatch(color), GROUPS[name], make("input", { type: "checkbox", name, checked, onchange })), strength);
  };
  const switchedOff = loop.off.map((name) => ({ name, color: [90, 90, 90] }));
  $("groups").replaceChildren(...(draft?.groups ?? switchedOff).map(toggle));
  const entry = (kind) => (pointer) => {
    const onclick = () => change({ [kind]: loop[kind].filter((other) => other !== pointer) });
    const text = `${capitalized(pointer.movement)}: ${pointer.text ?? `${pointer.x}, ${pointer.y}`}`;
    return make("button", { onclick, title: "Take it back" }, text, make("small", {}, "✕"));
  };
  $("pointers").replaceChildren(...["words", "clicks"].flatMap((kind) => loop[kind].map(entry(kind))));
  $("strength").value = loop.strength;
  markChoice($("path"), loop.camera);
  markChoice($("length"), loop.num_frames);
  markChoice($("aspect"), loop.aspect);
  markChoice($("falling"), loop.weather);
  $("gifs").replaceChildren(...(draft?.gifs ?? []).map(gifButton));
  $("gifs").parentElement.hidden = !draft?.gifs;
  view.draw();
}

function gifButton({ side, width, height, weight }) {
  const download = () => downloadMade(route(`loop/gif?side=${side}`), `${state.project.stem}-${side}.gif`);
  const onclick = guarded(() => busy("Saving the GIF", confirmSaved().then(download)));
  return make("button", { onclick }, `${width} × ${height}`, make("small", {}, `about ${weight}`));
}

function saveLoop(loop, saved) {
  state.project.loop = loop;
  saver.plan(route("loop"), () => ({ json: loop }), saved);
  showSettings();
}

// Settings that do not work are no fallback: several changes may be needed to mend them.
function change(changes) {
  if (draft?.loop) fallback ??= state.project.loop;
  saveLoop({ ...state.project.loop, ...changes }, render);
}

function point(kind, pointer) {
  fallback ??= state.project.loop;
  change({ [kind]: [...state.project.loop[kind], { ...pointer, movement }] });
}

const pointing = {
  down: ({ x, y }) => point("clicks", { x: Math.floor(x / state.project.pixel), y: Math.floor(y / state.project.pixel) }),
  drag() {},
  up() {},
};

function save(arrows) {
  state.project.arrows = arrows;
  saver.plan(route("arrows"), () => ({ json: { arrows } }), render);
  view.draw();
}

// Arrows are stored as [x, y, dx, dy] in pixels of the photo.
function ends(arrow) {
  const [x, y, dx, dy] = arrow.map((value) => value * state.project.pixel);
  return [{ x, y }, { x: x + dx, y: y + dy }];
}

function touches(place, [a, b]) {
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const along = Math.min(1, Math.max(0, ((place.x - a.x) * dx + (place.y - a.y) * dy) / (dx * dx + dy * dy)));
  return view.isNear(place, { x: a.x + along * dx, y: a.y + along * dy });
}

// A drag pulls the thing that it starts on, and draws an arrow anywhere else.
const gesture = {
  down(place) {
    const index = thingAt(draft?.things ?? [], place);
    if (index >= 0) this.pull = new Pull(draft.things, index, place);
    else this.ends = [place, place];
  },
  drag(place) {
    this.pull?.drag(place);
    const { thing, start } = this.pull ?? {};
    if (thing?.floats && Math.hypot(place.x - start.x, place.y - start.y) > MOORING * view.grid.width) {
      this.pull.release();
      Object.assign(this, { pull: null, ends: [start, place] });
    }
    if (this.ends) this.ends[1] = place;
  },
  up() {
    this.pull?.release();
    this.pull = null;
    if (!this.ends) return;
    const [[a, b], { arrows, pixel }] = [this.ends, state.project];
    const drawn = [a.x, a.y, b.x - a.x, b.y - a.y].map((value) => Math.trunc(value / pixel));
    this.ends = null;
    this.history.begin();
    if (view.isNear(a, b)) state.project.arrows = arrows.filter((arrow) => !touches(a, ends(arrow)));
    else arrows.push(drawn);
    if (!this.history.commit()) return;
    fresh.add(drawn);
    save(state.project.arrows);
  },
};

export const animate = {
  tool: "arrow",
  gestures: { arrow: gesture, point: pointing },
  maps: "motion",
  load: readMap,
  saved: render,
  reconnected() {
    showStill();
    return render();
  },
  save: () => begin("loop"),
  canSave: () => !isWorking(),
  clear() {
    gesture.history.begin();
    state.project.arrows = [];
    if (gesture.history.commit()) save([]);
  },
  enter() {
    gesture.history = new Snapshots(() => state.project.arrows, save);
    draft = fallback = null;
    fresh.clear();
    setClasses(BRUSHES, 1);
    markChoice($("movement"), movement);
    setWipe(30);
    showStill();
    if (!state.project.loop.like) say("Drag a flower to swing it, a boat or a car to move it, or sky and water to steer them. The preview is a draft: the saved video is sharper and smoother.");
  },
  show() {
    photo = view.photo;
    render();
  },
  draw(context, unit) {
    const { loop, pixel } = state.project;
    if (draft?.window) spotlight(context, unit, view.grid, draft.window);
    for (const { x, y, movement: own } of loop.clicks) dot(context, unit, { x: x * pixel, y: y * pixel }, own === "still" ? "#e5484d" : "#2fbf71");
    for (const [a, b] of [...state.project.arrows.map(ends), ...(gesture.ends ? [gesture.ends] : [])]) {
      const angle = Math.atan2(a.y - b.y, a.x - b.x);
      const barb = (turn) => ({ x: b.x + (HEAD / unit) * Math.cos(angle + turn), y: b.y + (HEAD / unit) * Math.sin(angle + turn) });
      outlined(context, unit, [a, b], [barb(-0.5), b, barb(0.5)]);
      dot(context, unit, a);
    }
  },
};

onChoice($("movement"), (chosen) => {
  markChoice($("movement"), (movement = chosen));
  chooseTool("point");
  say("Click it in the photo, or type its name.");
});
$("thing").onfocus = () => chooseTool("point");
$("name").onsubmit = (event) => {
  event.preventDefault();
  if ($("thing").value.trim()) point("words", { text: $("thing").value.trim() });
  $("thing").value = "";
};
const takeClip = async (files) => change({ like: await send(route("files"), files) });
$("like").onclick = () => choose($("like-file"), takeClip);
takeDrops($("like"), takeClip);
$("strength").onchange = () => change({ strength: Number($("strength").value) });
onChoice($("path"), (camera) => change({ camera }));
onChoice($("falling"), (weather) => change({ weather: weather || null }));
onChoice($("length"), (frames) => change({ num_frames: Number(frames) }));
onChoice($("aspect"), (aspect) => change({ aspect: aspect || null }));
