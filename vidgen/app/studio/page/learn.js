// The Learn mode: a clip and its correction, the training of a model on them, and that model on other clips.

import { download } from "./downloads.js";
import { choose, send, takeDrops } from "./files.js";
import { begin, progressOf, stageOf } from "./jobs.js";
import { post, read } from "./server.js";
import { $, busy, capitalized, guarded, make } from "./ui.js";
import { offer, showCommand, watch, watchVideo, watching } from "./watch.js";
import { setWipe } from "./wipe.js";
import { isWorking, reelOf, refresh, remember, route, savedReels, state } from "./workspace.js";

const LATEST = Symbol("the latest result");
let change = null; // the server's description

const results = () => savedReels().filter(({ kind }) => kind === "changed");
// Results of earlier releases do not name their model.
const isCurrent = ({ settings }) => change.learned && (settings.model ?? change.learned.number) === change.learned.number;
const sentences = (lines) => lines.map((line) => capitalized(line).replace(/(?<![?.])$/, ".")).join(" ");

// The original and the corrected side as reels; undefined for one that cannot be shown.
function sides() {
  const original = reelOf(change.source ?? "clip");
  if (!change.frames) return [original, reelOf(change.target)];
  const [own, corrected] = change.sides ?? [original];
  return [{ ...own, pixel_aspect: original.pixel_aspect, title: original.title }, corrected && { ...corrected, title: `${corrected.frames} corrected frame${corrected.frames > 1 ? "s" : ""}` }];
}

function showSides() {
  const [original, corrected] = sides();
  $("sides").hidden = !corrected;
  if (!corrected) return;
  $("sides").style.setProperty("--shape", (original.width * original.pixel_aspect) / original.height);
  const content = ({ url, frames, title }) => [make("img", { src: `${url}${Math.floor(frames / 2)}`, alt: "" }), title];
  $("side-before").replaceChildren(...content(original));
  $("side-after").replaceChildren(...content(corrected));
}

function gainOf({ comparison, is_outdated: isOutdated }) {
  if (isOutdated) return "This model was learned from the earlier corrections. Learn again to use the new ones.";
  if (!comparison) return "The whole clip now has your correction. Drag the slider to compare.";
  const { input_psnr: before, result_psnr: after, lacks_gain: lacksGain, pairs, held_out: isHeldOut } = comparison;
  const frames = `${pairs} frame${pairs > 1 ? "s" : ""} that it ${isHeldOut ? "did not learn" : "learned"} from`;
  const scores = `On ${frames}, the PSNR against the corrected clip went from ${before.toFixed(1)} to ${after.toFixed(1)} dB.`;
  return lacksGain ? `${scores} That is hardly a gain: check that the clips are aligned, and train longer.` : scores;
}

function showLearned() {
  const { learned } = change;
  $("learned").hidden = !learned;
  if (!learned) return;
  $("gain").textContent = gainOf(learned);
  $("comparison").hidden = !learned.comparison || learned.is_outdated;
  if (learned.comparison) $("comparison").href = $("comparison").firstChild.src = route(`change/comparison?model=${learned.number}`);
}

function showControls() {
  if (state.mode !== learn) return;
  const { job, videos } = state.project;
  const isLearning = isWorking() && job.kind === "change";
  for (const name of ["learn-change", "change-minutes", "corrected", "another-clip"]) $(name).disabled = isWorking();
  $("swap").disabled = isWorking() || !change?.target;
  $("corrected").hidden = !change || videos.length > 0;
  $("corrected").textContent = change?.source ? "Drop other corrections" : "Drop the corrected clip, or a few corrected frames";
  $("corrected").classList.toggle("small", Boolean(change?.source));
  $("training").hidden = !change?.source || Boolean(change.problem);
  $("learn-change").textContent = change?.is_stopped ? "Continue learning" : change?.learned ? "Learn again" : "Learn the change";
  $("learn-change").classList.toggle("primary", !change?.learned || change.learned.is_outdated);
  $("change-progress").hidden = !isLearning;
  const progress = isLearning ? progressOf(job) : null;
  const isOnlyBackward = change?.learned_backward && !change.learned;
  $("change-stage").textContent = progress ? stageOf(progress) : isOnlyBackward ? "This direction is not learned yet. Swap back for the earlier model." : "";
  if (progress?.total) $("change-progress").value = progress.done / progress.total;
  else $("change-progress").removeAttribute("value");
}

function listResults(chosen) {
  const entry = (reel) => {
    const properties = { ariaPressed: reel === chosen, onclick: guarded(() => watchResult(reel)) };
    return make("button", properties, reel.title, make("small", {}, `of ${reelOf(reel.before)?.title ?? "a deleted clip"}`));
  };
  $("changed").replaceChildren(...results().filter(isCurrent).toReversed().map(entry));
}

function watchResult(reel) {
  listResults(reel);
  return watchVideo(reel);
}

function watchSides() {
  const [original, corrected] = sides();
  remember();
  listResults(null);
  offer(null);
  showCommand(change.command);
  return corrected ? watch(corrected, original, ["Original", "Corrected"]) : watch(original);
}

// Fetches the plan, and plays a result of the present model, or else the two sides.
async function load(video) {
  const { ticket } = state;
  const [fresh] = await busy("Comparing the clips", Promise.all([read(route("change")), refresh()]));
  if (ticket !== state.ticket) return;
  change = fresh;
  showSides();
  $("reasons").textContent = sentences(change.reasons);
  $("change-doubts").textContent = sentences(change.doubts);
  $("problem").textContent = change.problem ?? "";
  showLearned();
  showControls();
  const result = results().filter(isCurrent).findLast(({ id }) => video === LATEST || id === video);
  await (result ? watchResult(result) : watchSides());
}

export const learn = {
  ...watching,
  enter(video) {
    change = null;
    $("sides").hidden = $("learned").hidden = true;
    for (const name of ["reasons", "change-doubts", "problem"]) $(name).textContent = "";
    showControls();
    setWipe(50);
    return load(video ?? LATEST);
  },
  progressed: showControls,
  reconnected: () => isWorking() || load(LATEST),
  finished: ({ result }) => load(result.video),
};

async function takeCorrected(files) {
  await busy("Comparing the clips", post(route("change"), { file: await send(route("files"), files) }));
  await load();
}

const takeAnother = async (files) => begin("change/apply", { file: await send(route("files"), files) });

addEventListener("updated", showControls);
$("side-before").onclick = $("side-after").onclick = guarded(watchSides);
$("model").onclick = guarded(() => download(route("change/model"), `${state.project.stem}.safetensors`));
$("swap").onclick = guarded(() => post(route("change/swap")).then(() => load()));
$("learn-change").onclick = () => begin("change/learn", { minutes: Number($("change-minutes").value) });
$("corrected").onclick = () => choose($("corrected-file"), takeCorrected);
$("another-clip").onclick = () => choose($("another-file"), takeAnother);
takeDrops($("corrected"), takeCorrected);
takeDrops($("another-clip"), takeAnother);
