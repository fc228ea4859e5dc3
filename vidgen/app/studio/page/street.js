// The Street mode: label maps and their street behind a wipe, shown while it is made.

import { choose, send, takeDrops } from "./files.js";
import { begin, stopJob } from "./jobs.js";
import { post, read } from "./server.js";
import { fillThumbnails, play, seek } from "./timeline.js";
import { $, all, capitalized, coalesced, guarded, make, markChoice, onChoice, say } from "./ui.js";
import { offer, watch, watchVideo, watching } from "./watch.js";
import { setWipe } from "./wipe.js";
import { isWorking, reelOf, refresh, remember, route, state, tools, view } from "./workspace.js";

const OWN_LOOK = "clip";
const TRIAL_SECONDS = { maps: 10, drive: 3 }; // of a long clip, until the user asks for all; a drive must be labeled first
// The paints of street-hd by their names, with the colors that stand for them here.
const PAINTS = { red: "#b3262b", yellow: "#e5bd2a", green: "#2b6b43", blue: "#3f63a8", navy: "#222f52", black: "#17171a", gray: "#5c5f66", silver: "#aab0b3", white: "#f2f2f0" };
// What a model lacks is switched off when it is chosen.
const LACKS = { "street-hd": { keeps_frames: false, like: null } };
let settings = {};
let paint = "red";
let clickedFrame = null; // is shown again once its car is painted
let maps = null; // the id of the reel from which the street on the canvas is made
let isRestarting = false;
let lastClick = Promise.resolve();

const streets = () => state.project.reels.filter(({ kind }) => kind === "street");
const trialSeconds = () => TRIAL_SECONDS[state.project.has_maps ? "maps" : "drive"];
const trialFrames = () => Math.ceil(trialSeconds() * state.project.rate);
const isLong = () => state.project.frames > 1.5 * trialFrames();
const isMaking = () => isWorking() && state.project.job.kind === "street";

function showPaints() {
  markChoice($("car-paints"), paint);
  const entry = (one) => {
    const onclick = () => change({ paints: settings.paints.filter((other) => other !== one) });
    const color = make("i", { style: { background: PAINTS[one.color] ?? one.color } });
    return make("button", { onclick, title: "Take it back" }, color, `${capitalized(one.color)}, clicked in frame ${one.places.at(-1).frame}`, make("small", {}, "✕"));
  };
  $("painted-cars").replaceChildren(...settings.paints.map(entry));
}

function showSettings() {
  const { project } = state;
  markChoice($("street-model"), settings.model);
  for (const part of all("[data-model]")) {
    if (part.matches("section")) part.hidden = part.dataset.model !== settings.model;
    else part.classList.toggle("chosen", part.dataset.model === settings.model);
  }
  showPaints();
  const given = [...streets().map((reel) => reel.settings.like), settings.like].findLast((like) => like && like !== OWN_LOOK);
  const looks = [["", "Included"], !project.has_maps && [OWN_LOOK, "This drive"], given && [given, given.split("/")[1]]].filter(Boolean);
  $("looks").replaceChildren(...(looks.length > 1 ? looks.map(([value, name]) => make("button", { value, title: name }, name)) : []));
  markChoice($("looks"), settings.like);
  markChoice($("light"), settings.light);
  const [weather, strength] = settings.weather?.split(":") ?? [];
  markChoice($("street-weather"), weather);
  Object.assign($("weather-strength"), { disabled: !weather, value: strength ?? $("weather-strength").defaultValue });
  $("annotations").checked = Boolean(settings.annotations);
  Object.assign($("annotation-format"), { disabled: !settings.annotations, value: settings.annotation_format ?? "" });
  $("keeps-frames").checked = Boolean(settings.keeps_frames);
  $("keeps-frames").parentElement.hidden = project.has_maps;
  $("extent").hidden = !isLong();
  $("extent").children[0].textContent = `First ${trialSeconds()} s`;
  $("extent").children[1].textContent = `All ${project.frames.toLocaleString("en")} frames`;
  markChoice($("extent"), settings.num_frames ? "start" : "all");
  $("table").hidden = !project.has_maps;
  $("tables").value = settings.label_encoding ?? "";
  $("another").lastChild.textContent = streets().length || isMaking() ? "Another street" : "Make a street";
}

// A street that is under way gives way to the new one.
const restart = coalesced(async (wanted) => {
  if (state.project?.job?.kind === "street") {
    isRestarting = true;
    await stopJob().finally(() => (isRestarting = false));
  }
  if (state.mode !== street) return;
  await begin("street", wanted);
  if (state.mode !== street) return;
  if (!isMaking()) return showSaved();
  offer(null);
  showSettings();
});

function change(changes) {
  settings = { ...settings, ...changes };
  showSettings();
  return restart(settings);
}

function showSaved(video) {
  const reel = streets().find(({ id }) => id === video) ?? streets().at(-1);
  const { label_encoding: encoding } = state.project;
  const first = { model: "street-hd", seed: 0, num_frames: isLong() ? trialFrames() : null, label_encoding: encoding };
  settings = { model: "street", paints: [], ...(reel?.settings ?? first) }; // earlier streets name no model
  maps = reel?.before;
  showSettings();
  return reel ? watchVideo(reel) : watch(state.project.reels[0]);
}

async function showDraft({ kind, draft }) {
  if (kind !== "street" || !draft?.ready) return;
  if (draft.url === state.reel?.url) {
    Object.assign(state.reel, { first: draft.first, ready: draft.ready });
    return fillThumbnails();
  }
  await refresh(); // a drive now has its label maps
  if (state.mode !== street) return;
  state.time = 0;
  maps = draft.before;
  await watch(draft, reelOf(draft.before), draft.settings.keeps_frames ? ["Before", "After"] : ["Labels", "Street"]);
}

async function paintVehicle({ x, y }) {
  if (!maps) return;
  if (settings.model !== "street-hd") return say("To paint a car, choose the model street-hd.");
  const [click, color] = [{ x: Math.floor(x), y: Math.floor(y), frame: state.time }, paint];
  const path = route(`reels/${maps}/vehicle`);
  lastClick = lastClick.catch(() => {}).then(() => post(path, click)); // in turn, since the later paint of a vehicle counts
  const places = await lastClick;
  if (state.mode !== street) return;
  clickedFrame = click.frame;
  await change({ paints: [...settings.paints.filter((one) => JSON.stringify(one.places) !== JSON.stringify(places)), { color, places }] });
}

// A click paints a vehicle, and a drag pans the enlarged frame.
const pointing = {
  down(place) {
    tools.panning = place;
    this.click = { place, x: view.x, y: view.y };
  },
  drag() {},
  up() {
    const { click } = this;
    this.click = null;
    if (click && view.isNear(click, view)) guarded(paintVehicle)(click.place);
  },
};

async function finished({ kind, result }) {
  if (isRestarting) return;
  await showSaved();
  if (clickedFrame !== null && !state.isPlaying) await seek(clickedFrame);
  clickedFrame = null;
  const frames = (kind === "street" ? (result.unpainted ?? []) : []).map(({ places }) => places.at(-1).frame);
  if (settings.model === "street" && settings.paints.length) say("The model street cannot paint cars. Your paints return with street-hd.");
  if (frames.length) say(`street-hd drew no vehicle where you clicked in frame ${frames.join(" and ")}. Click on the middle of a car.`, true);
}

export const street = {
  ...watching,
  gestures: { look: pointing },
  async enter(video) {
    if (!$("tables").length) $("tables").append(new Option("automatic", ""), ...(await read("api/tables")).map((name) => new Option(name)));
    if (state.mode !== street) return;
    const { job, has_maps: hasMaps } = state.project;
    remember();
    setWipe(35);
    await showSaved(video);
    if (state.mode !== street) return;
    if (isMaking()) {
      settings = job.draft?.settings ?? settings;
      offer(null);
      showSettings();
    } else if (!streets().length && (video === "new" || (hasMaps && !job))) await change({});
    else if (!streets().length && !hasMaps) say("A drive is labeled first, which takes a few seconds for each frame.");
  },
  progressed: showDraft,
  finished,
};

function choosePaint(chosen) {
  paint = chosen;
  showPaints();
  play(false); // a car that stands still is easier to hit
}

const takeLook = async (files) => change({ like: await send(route("files"), files) });
const changeWeather = (kind) => change({ weather: kind ? `${kind}:${$("weather-strength").value}` : null });
const nextSeed = () => 1 + Math.max(settings.seed, ...streets().map((reel) => reel.settings.seed));

$("another").onclick = () => change(streets().length || isMaking() ? { seed: nextSeed() } : {});
onChoice($("street-model"), (model) => model !== settings.model && change({ model, ...LACKS[model] }));
$("car-paints").append(...Object.entries(PAINTS).map(([value, background]) => make("button", { value, title: capitalized(value), style: { background } })));
onChoice($("car-paints"), choosePaint);
$("car-color").onclick = $("car-color").onchange = () => choosePaint($("car-color").value);
onChoice($("light"), (light) => change({ light: light || null }));
onChoice($("street-weather"), changeWeather);
$("weather-strength").onchange = guarded(() => changeWeather(settings.weather.split(":")[0]));
$("annotations").onchange = guarded(() => change({ annotations: $("annotations").checked }));
$("annotation-format").onchange = guarded(() => change({ annotation_format: $("annotation-format").value || null }));
$("keeps-frames").onchange = guarded(() => change({ keeps_frames: $("keeps-frames").checked, like: null }));
onChoice($("looks"), (like) => change({ like: like || null }));
onChoice($("extent"), (extent) => change({ num_frames: extent === "all" ? null : trialFrames() }));
$("tables").onchange = guarded(() => change({ label_encoding: $("tables").value || null }));
$("look").onclick = () => choose($("look-file"), takeLook);
takeDrops($("look"), takeLook);
