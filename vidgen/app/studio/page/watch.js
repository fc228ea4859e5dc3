// Plays a video of the server on the canvas, with what it was made from behind the wipe; and offers it for saving.

import { download, downloadMade } from "./downloads.js";
import { Grid } from "./grid.js";
import { begin } from "./jobs.js";
import { ask, reconnect } from "./server.js";
import { mount, play, seek } from "./timeline.js";
import { $, busy, guarded, make, say } from "./ui.js";
import { offerWipe } from "./wipe.js";
import { announce, canBeChecked, enter, isWorking, reelOf, refresh, remember, route, state, tools, view } from "./workspace.js";

const NUM_AHEAD = 3; // frames that are fetched before they are due
const NUM_KEPT = 8;
const COMPANIONS = {
  "labels.mkv": "Save label maps",
  "instances.mkv": "Save instance maps",
  "mkv.table.json": "Save label table",
  "annotations.zip": "Save ground truth",
};
const ANIMATED_IMAGES = { gif: "Save GIF", webp: "Save WebP" };
let offered = null;

// An image does not say why it has failed, but the same request does.
async function explain(url, index) {
  reconnect();
  await ask(url);
  throw new Error(`Frame ${index} cannot be shown.`);
}

// The frames of a reel, fetched one after the other so that the server reads on instead of seeking.
function framesOf(reel) {
  const kept = new Map();
  let last = Promise.resolve();
  return (wanted) => {
    const index = Math.min(wanted, reel.frames - 1);
    if (!kept.has(index)) {
      const image = new Image();
      const loading = last.then(() => Object.assign(image, { src: `${reel.url}${index}` }).decode()).then(
        () => image,
        () => explain(image.src, index),
      );
      last = loading.catch(() => kept.delete(index));
      kept.set(index, loading);
      if (kept.size > NUM_KEPT) kept.delete(kept.keys().next().value);
    }
    return kept.get(index);
  };
}

// `names` are those of the two sides. It goes on playing, or pausing, from the time of the reel that it replaces.
export async function watch(after, before, names) {
  const sides = [after, before].filter(Boolean).map(framesOf);
  const reel = {
    ...after,
    async show(index) {
      const images = sides.map((side) => side(index));
      const numAhead = state.isPlaying ? Math.min(NUM_AHEAD, (reel.ready ?? reel.frames) - 1 - index) : 0;
      for (let step = 1; step <= numAhead; step++) sides.forEach((side) => side(index + step));
      const [photo, original = null] = await Promise.all(images);
      if (reel !== state.reel) return;
      Object.assign(view, { photo, original });
      view.draw();
    },
  };
  const isFirst = !state.reel;
  if (!state.mode.maps) tools.open(new Grid(after.width, after.height), after.pixel_aspect ?? before?.pixel_aspect);
  mount(reel, isFirst || state.time >= (after.ready ?? after.frames) ? 0 : state.time);
  offerWipe(before && names);
  await seek(state.time);
  if (isFirst && reel === state.reel && !matchMedia("(prefers-reduced-motion: reduce)").matches) guarded(play)(true);
}

// A video of the project, with the buttons and the command that belong to it.
export function watchVideo(reel) {
  const before = reelOf(reel.before);
  const names = before?.has_maps === reel.has_maps ? ["Before", "After"] : reel.has_maps ? ["Drive", "Labels"] : ["Labels", "Street"];
  remember(reel.id);
  offer(reel);
  return watch(reel, before, names);
}

const saveFile = (file, name) => download(route(`films/${file}`), name);
const saveCompanion = (file) => saveFile(file, `${state.project.stem}-${file}`);

// Makes a saved video that of Save video and of the panel; null, or a video that the user gave, empties them.
export function offer(reel) {
  offered = reel?.file ? reel : null;
  $("about").hidden = !offered;
  const truth = offered?.companions.find((file) => file.endsWith(".annotations.zip"));
  Object.assign($("save-truth"), { disabled: !truth, onclick: guarded(() => saveCompanion(truth)) });
  $("outdated").hidden = !offered?.is_outdated;
  $("save").lastChild.textContent = offered?.is_outdated ? "Save new video" : "Save video";
  showCommand(offered?.command, offered?.is_current);
  announce("updated");
  if (!offered) return;
  $("steady").hidden = !canBeChecked(reel);
  $("about").firstElementChild.textContent = reel.is_outdated ? "This earlier video" : "This video";
  const companion = (file) => make("button", { onclick: guarded(() => saveCompanion(file)) }, COMPANIONS[file.slice(file.indexOf(".") + 1)]);
  const player = make("a", { className: "button", href: route(`films/${reel.file}`), target: "_blank" }, "Play with sound");
  const withSound = reel.has_sound && reel.file.endsWith(".mp4") ? [player] : [];
  const convert = (kind) => downloadMade(route(`reels/${reel.id}/${kind}`), reel.download.replace(/\w+$/, kind));
  const converter = ([kind, text]) => make("button", { value: kind, onclick: guarded(() => busy("Converting", convert(kind))) }, text);
  const converters = reel.has_maps ? [] : Object.entries(ANIMATED_IMAGES).map(converter);
  $("files").replaceChildren(...withSound, ...reel.companions.map(companion), ...converters);
}

export function showCommand(command, isCurrent = true) {
  $("recipe").hidden = !command;
  // Lines break between words, and in a path that is longer than a line, after a folder.
  const parts = (word) => (word.match(/[^/\\]*[/\\]|[^/\\]+/g) ?? []).map((part) => make("span", {}, part));
  const words = command?.split(" ").flatMap((word) => [" ", make("span", {}, ...parts(word))]) ?? [];
  $("command").replaceChildren(...words.slice(1));
  $("stale").hidden = isCurrent;
}

// A video that lacks later changes of the project is made again.
async function save() {
  const [{ id }, { project }] = [offered, state];
  await refresh();
  if (project !== state.project) return;
  const reel = reelOf(id);
  if (!reel) throw new Error("This video was deleted in another tab.");
  if (!reel.is_outdated) return saveFile(reel.file, reel.download);
  return reel.kind === "edit" ? begin("film?over=true") : reel.kind === "loop" ? begin("loop") : begin("layer", reel.settings);
}

// What the modes share in which a video is only watched. Dragging pans it once it is enlarged.
export const watching = {
  tool: "look",
  gestures: { look: { down: (place) => (tools.panning = place), drag() {}, up() {} } },
  save,
  canSave: () => Boolean(offered) && !(offered.is_outdated && isWorking()),
};

addEventListener("entered", () => offer(null));
$("save-earlier").onclick = guarded(() => saveFile(offered.file, offered.download));
$("steady").onclick = guarded(() => enter("check", offered.id));
$("copy-command").onclick = guarded(async () => {
  getSelection().selectAllChildren($("command"));
  const isCopied = await navigator.clipboard?.writeText($("command").textContent).then(() => true, () => false);
  say(isCopied || document.execCommand("copy") ? "The command is copied." : "The command is selected. Press Ctrl+C to copy it.");
});
