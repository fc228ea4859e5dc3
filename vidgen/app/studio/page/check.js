// The Check mode: how steady each video is, its findings on the timeline, and the fix for flicker.

import { begin } from "./jobs.js";
import { read } from "./server.js";
import { play, position, seek } from "./timeline.js";
import { $, capitalized, guarded, make } from "./ui.js";
import { spotlight } from "./view.js";
import { showCommand, watchVideo, watching } from "./watch.js";
import { setWipe } from "./wipe.js";
import { announce, canBeChecked, enter, isWorking, reelOf, route, state, view } from "./workspace.js";

const NUM_LANES = 2; // of findings above the thumbnails
const LANE_PIXELS = 10;
let checks = { videos: [], ranking: null };
let chosen = null; // a reel
let spotted = null; // the finding whose place is shown

const checkOf = (id) => checks.videos.find((video) => video.id === id);
const roundHalfToEven = (value) => (value % 2 === 0.5 ? value - 0.5 : Math.round(value)); // as the server does in its sentences
const points = (video) => (video?.steadiness == null ? "–" : String(roundHalfToEven(video.steadiness)));
const candidates = () => state.project.reels.filter(canBeChecked);

async function spot(finding) {
  spotted = finding;
  play(false);
  showFindings();
  await seek(finding.worst_frame);
}

// Consecutive views of the object that a finding is about.
function strip({ crops }) {
  const image = ({ frame, box: [left, top, right, bottom] }) => {
    const query = new URLSearchParams({ frame, left, top, right, bottom });
    return make("img", { src: route(`checks/${chosen.id}/crop?${query}`), alt: `Frame ${frame}`, loading: "lazy" });
  };
  return crops.length ? [make("span", { className: "crops" }, ...crops.map(image))] : [];
}

// The first frame of a shot that decays beside later ones, and the curve.
function decay({ crops }, plot) {
  const image = ({ frame }) => make("img", { src: route(`checks/${chosen.id}/frame?frame=${frame}`), alt: `Frame ${frame}`, loading: "lazy" });
  return [make("span", { className: "crops whole" }, ...crops.map(image)), make("img", { className: "plot", src: plot, alt: "The drift over time" })];
}

function showFindings() {
  const { findings = [], notes = [], drift_plot: plot } = checkOf(chosen.id) ?? {};
  const entry = (finding) => {
    const pictures = finding.kind === "drift" ? decay(finding, plot) : strip(finding);
    const text = make("span", {}, capitalized(finding.title), make("p", {}, finding.sentence), ...pictures);
    return make("button", { ariaPressed: finding === spotted, onclick: () => spot(finding) }, make("i", { className: finding.severity }), text);
  };
  $("findings").replaceChildren(...findings.map(entry));
  $("notes").textContent = notes.join(" ");
}

function showScore() {
  const found = checkOf(chosen.id);
  const earlier = chosen.kind === "steadied" && checkOf(chosen.before);
  const score = found && make("b", { className: found.findings.length ? "" : "steady" }, points(found));
  const before = earlier ? [make("b", { className: "earlier" }, points(earlier)), "→"] : [];
  $("score").replaceChildren(...(found?.steadiness == null ? [] : [...before, score, "of 100"]));
  $("conclusion").textContent = found?.conclusion.replace(/ Steadiness \d+ of 100\./, "") ?? "";
  $("measure").hidden = Boolean(found);
  const mayHelp = found?.findings.some(({ crops }) => !crops.length); // deflickering mends neither objects nor decay
  $("fix").hidden = !mayHelp || (chosen.kind === "steadied" && !found.findings.some(({ remedy }) => remedy));
  const isRanked = state.project.videos.length > 0 && checks.ranking;
  if (!chosen.file) showCommand(isRanked ? checks.ranking.command : found?.command);
}

function showRanking() {
  const unchecked = candidates().filter(({ id }) => !checkOf(id));
  const entry = (reel) => {
    const onclick = guarded(() => choose(reel).then(measure));
    return make("button", { ariaPressed: reel.id === chosen.id, onclick }, reel.title, make("small", {}, points(checkOf(reel.id))));
  };
  $("pair-offer").hidden = state.project.videos.length !== 2;
  $("ranking").hidden = candidates().length < 2;
  $("winner").textContent = checks.ranking?.conclusion ?? "";
  $("ranks").replaceChildren(...[...checks.videos.map(({ id }) => reelOf(id)).filter(Boolean), ...unchecked].map(entry));
}

function choose(reel) {
  [chosen, spotted] = [reel, null];
  setWipe(reel.kind === "steadied" ? 50 : 0);
  const shown = watchVideo(reel);
  showScore();
  showFindings();
  showRanking();
  return shown;
}

// Checks the chosen video, and all that were dropped with it.
function measure() {
  if (state.mode !== check || isWorking()) return;
  const isWanted = ({ id }) => id === chosen.id || id.startsWith("video-");
  const videos = candidates().filter((reel) => isWanted(reel) && !checkOf(reel.id)).map(({ id }) => id);
  return videos.length && begin("checks", { videos });
}

async function load(video) {
  const { ticket } = state;
  const fresh = await read(route("checks"));
  if (ticket !== state.ticket) return;
  checks = fresh;
  const best = state.project.videos.length ? checks.videos[0]?.id : null;
  await choose(candidates().find(({ id }) => id === (video ?? best)) ?? candidates().at(state.project.videos.length ? 0 : -1));
  announce("updated");
}

export const check = {
  ...watching,
  async enter(video) {
    chosen = null;
    await load(video);
    await measure();
  },
  finished({ kind, result }) {
    const isFirstRanking = kind === "check" && state.project.videos.length > 0 && !checks.ranking;
    return load(kind === "deflicker" && result.video ? result.video : isFirstRanking ? undefined : chosen?.id);
  },
  marks() {
    const bar = (finding, place) => {
      const [first, last] = [finding.start * chosen.rate, Math.min(finding.end * chosen.rate, chosen.frames - 1)];
      const style = { left: position(first), width: position(last - first), top: `${1 + LANE_PIXELS * (place % NUM_LANES)}px` };
      const properties = { className: `finding ${finding.severity}`, title: finding.sentence, value: finding.worst_frame, style };
      return make("button", { ...properties, onclick: () => spot(finding) });
    };
    return checkOf(chosen?.id)?.findings.map(bar) ?? [];
  },
  draw(context, unit) {
    const seconds = (state.time + 0.5) / chosen?.rate;
    if (spotted && spotted.start <= seconds && seconds <= spotted.end) spotlight(context, unit, view.grid, spotted.place);
  },
};

$("to-learn").onclick = guarded(() => enter("learn"));
$("measure").onclick = measure;
$("fix").onclick = () => begin(`deflicker?${new URLSearchParams({ video: chosen.id })}`);
