// The timeline of the player: thumbnails, the playhead, marked frames and playback.
//
// It plays a reel: { frames, rate, url, show(index) }. One that is still being made also has `first` and `ready`.

import { $, coalesced, guarded, make, sleep } from "./ui.js";
import { enter, openFrame, showGhosts, state } from "./workspace.js";

const WINDOW_PER_THUMBNAIL = 120; // pixels
let playback = 0; // counts the starts and pauses
let thumbnailsOf = null;
let interrupted = null; // the reel whose playback a failed request has ended

const numReady = ({ ready, frames }) => ready ?? frames;
export const clipReel = () => ({ ...state.project.reels[0], show: openFrame });
export const position = (frame) => `${(100 * frame) / Math.max(1, (state.reel?.frames ?? 1) - 1)}%`;
export const mark = (className, frame, title) =>
  make("button", { className, title, value: frame, style: { left: position(frame) }, onclick: () => seek(frame) });

export const seek = coalesced(async (wanted) => {
  const { reel } = state;
  if (!reel || !numReady(reel)) return;
  const index = Math.max(reel.first ?? 0, Math.min(wanted, numReady(reel) - 1));
  try {
    await reel.show(index);
  } catch (error) {
    if (reel !== state.reel) return;
    interrupted = state.isPlaying ? reel : interrupted;
    play(false);
    throw error;
  }
  if (reel !== state.reel) return;
  state.time = index;
  showTime();
});

// Gives the timeline a reel, without showing a frame of it.
export function mount(reel, time = 0) {
  Object.assign(state, { reel, time });
  $("timeline").classList.toggle("still", reel.frames < 2);
  $("frame").max = reel.frames - 1;
  if (thumbnailsOf !== reel.url) {
    thumbnailsOf = reel.url;
    const length = Math.max(5, Math.ceil(innerWidth / WINDOW_PER_THUMBNAIL));
    $("thumbnails").replaceChildren(...Array.from({ length }, () => make("span")));
  }
  showTime();
  showMarks();
  fillThumbnails();
}

export function unmount() {
  state.reel = null;
  $("play").ariaPressed = state.isPlaying = false;
  $("timeline").classList.add("still");
  $("marks").replaceChildren();
}

// One after the other, so that the server need not seek back, and the frame itself does not wait for all of them.
export const fillThumbnails = coalesced(async () => {
  const [{ reel }, slots] = [state, [...$("thumbnails").children]];
  for (const [place, slot] of slots.entries()) {
    if (!reel || reel !== state.reel || reel.frames < 2) return;
    const index = Math.floor(((place + 0.5) * reel.frames) / slots.length);
    if (slot.firstChild || index >= numReady(reel)) continue;
    const image = make("img", { alt: "", src: `${reel.url}${index}&small=true` });
    await image.decode().then(() => slot.append(image), () => {}); // the player reports a frame that cannot be read
  }
});

function showTime() {
  const { reel, time } = state;
  $("frame").value = time;
  $("strip").style.setProperty("--time", position(time));
  $("number").textContent = `${time} / ${reel.frames - 1}\n${(time / reel.rate).toFixed(2)} s`;
}

function showMarks() {
  const { project, mode } = state;
  const doubts = mode.maps === "maps" || mode.maps === "layers" ? project.doubts.filter((index) => !project.painted.includes(index)) : [];
  const check = (index) => guarded(() => enter("select").then(() => seek(index)));
  $("doubts").replaceChildren(...doubts.map((index) => make("button", { onclick: check(index) }, `Frame ${index}`)));
  $("marks").replaceChildren(...doubts.map((index) => mark("doubt", index, `Check the outlines in frame ${index}`)), ...(mode.marks?.() ?? []));
}

// No frame is left out, since that would look like a fault of the video. At the end of a growing reel, it waits.
export async function play(isPlaying = !state.isPlaying) {
  const own = ++playback;
  $("play").ariaPressed = state.isPlaying = isPlaying && state.reel?.frames > 1;
  if (!isPlaying) return showGhosts();
  let due = performance.now();
  while (state.isPlaying && own === playback) {
    due = Math.max(due + 1000 / state.reel.rate, performance.now());
    await sleep(due - performance.now());
    if (!state.isPlaying || own !== playback) return;
    const next = (state.time + 1) % state.reel.frames;
    if (next < numReady(state.reel)) await seek(next);
  }
}

// To the neighboring frame, or to the nearest marked one.
export function step(direction, toMark) {
  if (!state.reel) return;
  const distances = [...$("marks").children].map(({ value }) => (value - state.time) * direction).filter((distance) => distance > 0);
  const index = state.time + direction * (toMark ? Math.min(...distances) : 1);
  if (state.isPlaying) play(false);
  if (index >= 0 && index < state.reel.frames) seek(index);
}

addEventListener("entered", unmount);
addEventListener("reconnected", () => {
  const goesOn = state.reel && state.reel === interrupted && !state.reel.url.startsWith("api/drafts"); // its mode renders a draft again
  interrupted = null;
  if (goesOn) guarded(play)(true);
});
addEventListener("updated", () => {
  if (!state.project || !state.reel) return;
  showTime();
  showMarks();
});

$("play").onclick = guarded(() => play());
$("frame").oninput = () => {
  if (state.isPlaying) play(false);
  $("strip").style.setProperty("--time", position($("frame").value));
  seek(Number($("frame").value));
};
