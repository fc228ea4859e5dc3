// Long-running work on the server, and its progress in the status bar.

import { ask, post, read } from "./server.js";
import { $, all, busy, capitalized, coalesced, guarded, once, say, sleep } from "./ui.js";
import { announce, confirmSaved, enter, isWorking, refresh, route, state } from "./workspace.js";

const POLL_MS = 400;
const FILE_NAME = /( in| of| at)? (\/|\w:\\|\S+\.\w{3}).*/; // at the end of what a command reports
const TITLES = {
  spread: "Tracking", learn: "Training", film: "Saving the video", street: "Making the street", check: "Checking",
  deflicker: "Fixing flicker", clip_loop: "Making the loop", variation: "Making a variation", change: "Learning the change",
  apply: "Applying the change",
};
const duration = (seconds) =>
  seconds < 90 ? `${Math.ceil(seconds)} s` : seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;

const bars = new Map(); // of each piece of work that is under way; the status bar shows the one that began last
let following = Promise.resolve();

function drawProgress() {
  const bar = [...bars.values()].at(-1) ?? {};
  const { done, total, stop } = bar;
  $("job").hidden = !stop;
  $("stop").onclick = guarded(() => stop());
  $("stage").textContent = stageOf(bar);
  if (total && done < total) $("progress").value = done / total;
  else $("progress").removeAttribute("value");
}

export function showProgress(owner, progress, stop) {
  bars.set(owner, { ...progress, stop });
  drawProgress();
}

export function hideProgress(owner) {
  bars.delete(owner);
  drawProgress();
}

// A training takes the time that it was given.
const byTheClock = (seconds, total) => ({ done: seconds, total, seconds_left: Math.max(0, total - seconds) });

// What a job is doing, and how far it is.
export function progressOf({ kind, seconds, draft, progress: reported }) {
  let progress = reported;
  if (kind === "learn") progress = byTheClock(seconds, 60 * $("minutes").value);
  else if (seconds < draft?.training_seconds) progress = byTheClock(seconds, draft.training_seconds);
  const what = progress.what ? capitalized(progress.what.replace(FILE_NAME, "")) : (TITLES[kind] ?? "Working");
  return { ...progress, what };
}

export const stageOf = ({ what = "", done, total, seconds_left: left }) =>
  `${what.replace(/ \(MB\)$/, total ? `: ${done} of ${total} MB` : "")}${left ? `, ${duration(left)} left` : ""}`;

const lost = (job) => ({ ...job, state: "failed", result: {}, draft: null, error: "The studio was restarted before the work was done." });
const acceptLoss = () => begin("accept-loss");

// Each failure is told once, unless it asks a question.
function showFailure(job, accept) {
  if (sessionStorage.getItem(job.id) && !job.has_refused_loss) return;
  sessionStorage.setItem(job.id, "told");
  say(job.error, true, job.has_refused_loss && accept);
}

// Shows a job until it ends or the user goes elsewhere. Returns whether it succeeded.
export async function follow(job, { poll, stop, accept, isShown }) {
  while (job?.state === "running" && isShown()) {
    showProgress(poll, progressOf(job), stop);
    await sleep(POLL_MS);
    try {
      job = (await poll()) ?? lost(job);
    } catch (error) {
      if (isShown()) say(error.message, true); // the server may come back
    }
  }
  hideProgress(poll);
  if (!isShown()) return false;
  if (job.state === "stopped") say("Stopped.");
  else if (job.state === "failed") showFailure(job, accept);
  return job.state === "done";
}

// Where the jobs lead that belong to no mode of their own.
const ENDINGS = {
  async spread({ class: named, found = [] }) {
    const { project } = state;
    const sighting = found.find(({ name }) => name === project.classes[named]?.name);
    if (named !== undefined) Object.assign(project, { named });
    if (Number(sighting?.frame) < project.frames) state.frame = Number(sighting.frame);
    $("words").value = "";
    await enter("edit");
  },
  async learn() {
    await enter("edit");
    say("Trained. You can now paint over the clip.");
  },
  async film({ video }) {
    await enter("result", video);
    await state.mode.save();
  },
};

async function followProject() {
  const { project } = state;
  const { job: started } = project;
  const { kind } = started;
  const isShown = () => state.project === project;
  const poll = async () => {
    const job = await read(`api/projects/${project.id}/job`);
    if (job?.state !== "running" || !isShown()) return job;
    project.job = job;
    await (kind === "learn" ? showSample() : state.mode.progressed?.(job));
    return job;
  };
  announce("updated");
  const isDone = await follow(started, { poll, isShown, accept: acceptLoss, stop: () => post(`api/projects/${project.id}/stop`) });
  if (!isShown()) return;
  await refresh();
  const job = project.job ?? lost(started);
  if (isShown()) await (isDone && ENDINGS[kind] ? ENDINGS[kind](job.result) : state.mode.finished?.(job));
}

const startFollowing = () => (following = busy(TITLES[state.project.job.kind], guarded(followProject)()));

async function showSample() {
  const answer = await ask(route("sample"));
  if (answer.status !== 200) return;
  URL.revokeObjectURL($("sample").src);
  Object.assign($("sample"), { src: URL.createObjectURL(await answer.blob()), hidden: false });
}

// Starts a job of the project, and returns while it runs.
export const begin = guarded(once(async (path, json) => {
  const { project } = state;
  const start = async () => {
    await confirmSaved();
    say("");
    project.job = await post(`api/projects/${project.id}/${path}`, json);
    if (project === state.project) startFollowing();
  };
  await busy("Starting", start());
}));

export async function stopJob() {
  if (isWorking()) await post(route("stop"));
  await following;
}

// A slow request also tells how far it is, and can be stopped.
const showRequest = coalesced(async () => {
  const progress = $("busy").textContent && !isWorking() ? await read("api/progress") : {};
  if (!progress.total) return hideProgress(showRequest);
  showProgress(showRequest, { ...progress, what: capitalized(progress.what) }, () => ask("api/progress", { method: "DELETE" }));
});
setInterval(showRequest, 2 * POLL_MS);

addEventListener("opened", () => {
  $("sample").hidden = true;
  if (isWorking()) startFollowing();
});
addEventListener("shown", () => state.project.job?.state === "failed" && showFailure(state.project.job, acceptLoss));
addEventListener("updated", () => {
  for (const control of all("#track, #find button, #learn, #minutes, #layers button, #measure, #fix, #kinds button, #footage")) control.disabled = isWorking();
});
$("learn").onclick = () => begin("learn", { minutes: Number($("minutes").value) });
