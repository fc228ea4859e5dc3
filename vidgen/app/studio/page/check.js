// The Check mode: how steady each video is, its findings on the timeline, and the fix for flicker.

import { downloadMade } from "./downloads.js";
import { choose as chooseFiles, send, takeDrops } from "./files.js";
import { begin } from "./jobs.js";
import { post, read } from "./server.js";
import { play, position, seek } from "./timeline.js";
import { $, busy, capitalized, guarded, make, markChoice, onChoice } from "./ui.js";
import { spotlight } from "./view.js";
import { showCommand, watchVideo, watching } from "./watch.js";
import { setWipe } from "./wipe.js";
import { announce, canBeChecked, enter, isWorking, reelOf, refresh, route, state, view } from "./workspace.js";

const NUM_LANES = 2; // of findings above the thumbnails
const LANE_PIXELS = 10;
const QUESTIONS = {
  kind: "This video is gray, or in the colors of a depth map. What does it hold? Each kind has its own scores.",
  footage: "Maps are measured along the motion of the footage that they were made from.",
};
let checks = { videos: [], rankings: {}, subjects: {}, outdated: [] };
let chosen = null; // a reel
let spotted = null; // the finding whose place is shown

const checkOf = (id) => checks.videos.find((video) => video.id === id);
const kindOf = ({ id }) => checks.subjects[id]?.kind;
const isReady = ({ id }) => !checks.subjects[id]?.lacks;
const rankingOf = (reel) => checks.rankings[kindOf(reel)];
const points = (video) => video?.score ?? "–";
const isRanked = ({ id }) => id.startsWith("video-"); // or else the ranking says why not
const candidates = () => state.project.reels.filter((reel) => isRanked(reel) || canBeChecked(reel));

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
  const image = ({ frame, time }) => {
    const src = route(`checks/${chosen.id}/frame?frame=${frame}`);
    return make("span", {}, make("img", { src, alt: `Frame ${frame}`, loading: "lazy" }), make("time", {}, `${time.toFixed(1)} s`));
  };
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
  $("score").replaceChildren(...(found?.score ? [...before, score, found.unit] : []));
  $("checked").textContent = `Is “${chosen.title}” steady?`;
  $("conclusion").textContent = found?.conclusion.replace(/ Steadiness \d+ of 100\./, "") ?? "";
  $("measure").hidden = Boolean(found) || !isReady(chosen);
  $("fix").hidden = !found?.findings.some(({ remedy }) => remedy);
  $("scores").hidden = !found;
  const ranking = state.project.videos.length > 0 && rankingOf(chosen);
  if (!chosen.file) showCommand((ranking || found)?.command);
}

function showKind() {
  const { kind, lacks } = checks.subjects[chosen.id] ?? {};
  const areGivenMaps = !chosen.file && kind && kind !== "pictures";
  $("question").textContent = QUESTIONS[lacks] ?? "";
  $("kinds").hidden = Boolean(chosen.file);
  markChoice($("kinds"), kind);
  $("footage").hidden = !areGivenMaps;
  $("footage").textContent = lacks ? "Drop their footage here" : "Drop other footage";
  $("footage").classList.toggle("small", !lacks);
}

// Videos of the chosen one's kind come first, since scores of different kinds do not compare.
function showRanking() {
  const unchecked = candidates().filter(({ id }) => !checkOf(id));
  const isAlike = (reel) => kindOf(reel) === kindOf(chosen);
  const entry = (reel) => {
    const onclick = guarded(() => choose(reel).then(measure));
    const remark = isAlike(reel) ? points(checkOf(reel.id)) : (kindOf(reel) ?? "");
    return make("button", { ariaPressed: reel.id === chosen.id, onclick }, reel.title, make("small", {}, remark));
  };
  const reels = [...checks.videos.map(({ id }) => reelOf(id)).filter(Boolean), ...unchecked];
  $("pair-offer").hidden = state.project.videos.length !== 2 || kindOf(chosen) !== "pictures";
  $("ranking").hidden = reels.length < 2;
  $(reels.length < 2 ? "verdict" : "ranking").after($("scores"));
  $("winner").textContent = checks.outdated.length ? "" : (rankingOf(chosen)?.conclusion ?? "");
  $("ranks").replaceChildren(...reels.sort((a, b) => isAlike(b) - isAlike(a)).map(entry));
}

function choose(reel) {
  [chosen, spotted] = [reel, null];
  setWipe(reel.kind === "steadied" ? 50 : 0);
  const shown = watchVideo(reel);
  showKind();
  showScore();
  showFindings();
  showRanking();
  return shown;
}

// Checks the chosen video, all of its kind that were dropped with it, and those whose scores no longer compare.
function measure() {
  if (state.mode !== check || isWorking() || !chosen || !isReady(chosen)) return;
  const isWanted = (reel) => reel.id === chosen.id || (isRanked(reel) && kindOf(reel) === kindOf(chosen));
  const due = candidates().filter((reel) => isWanted(reel) && isReady(reel) && !checkOf(reel.id)).map(({ id }) => id);
  const videos = [...due, ...checks.outdated];
  return videos.length && begin("checks", { videos });
}

// The dropped clip, or the latest that was made of a photo or of label maps. Of several videos, maps come before their footage, and
// the best before the others.
function firstShown(kind) {
  const own = candidates().filter(({ id }) => !id.startsWith("file-"));
  if (!state.project.videos.length) return own.find(({ id, has_maps: hasMaps }) => id === "clip" && !hasMaps) ?? own.at(-1);
  const reels = [...checks.videos.map(({ id }) => reelOf(id)), ...candidates()].filter(Boolean);
  return reels.find((reel) => (kind ? kindOf(reel) === kind : kindOf(reel) !== "pictures")) ?? reels[0];
}

async function load(video, kind) {
  const { ticket } = state;
  const fresh = await busy("Reading the videos", read(route("checks")));
  if (ticket !== state.ticket) return;
  checks = fresh;
  await choose(candidates().find(({ id }) => id === video) ?? firstShown(kind));
  announce("updated");
}

// Tells the server something about the chosen video, and checks it if nothing more is missing.
async function tell(path, query) {
  const { id } = chosen;
  await post(route(`${path}?${new URLSearchParams(query)}`));
  await refresh();
  await load(id);
  await measure();
}

export const check = {
  ...watching,
  async enter(video) {
    chosen = null;
    await load(video);
    await measure();
  },
  finished({ kind, result }) {
    const isFirstRanking = kind === "check" && state.project.videos.length > 0 && chosen && !checks.videos.some((video) => kindOf(video) === kindOf(chosen));
    if (!isFirstRanking) return load(kind === "deflicker" && result.video ? result.video : chosen?.id);
    return load(undefined, kindOf(chosen));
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

const takeFootage = async (files) => tell("footage", { file: await send(route("files"), files) });
const saveScores = (file) => guarded(() => busy("Saving", downloadMade(route(`${file}?kind=${kindOf(chosen)}`), `${state.project.stem}-${file}`)));

onChoice($("kinds"), (kind) => tell(`checks/${chosen.id}/kind`, { kind }));
$("footage").onclick = () => chooseFiles($("footage-file"), takeFootage);
takeDrops($("footage"), takeFootage);
$("save-table").onclick = saveScores("scores.csv");
$("save-report").onclick = saveScores("report.html");
$("measure").onclick = measure;
$("to-learn").onclick = guarded(() => enter("learn"));
$("fix").onclick = () => begin(`deflicker?${new URLSearchParams({ video: chosen.id })}`);
