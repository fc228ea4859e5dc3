// The Results mode: all saved videos of the project.

import { $, guarded, make } from "./ui.js";
import { watchVideo, watching } from "./watch.js";
import { refresh, savedReels, state } from "./workspace.js";

function show(chosen) {
  const entry = (reel) =>
    make("button", { ariaPressed: reel.id === chosen.id, onclick: guarded(() => show(reel)) }, reel.title, make("small", {}, reel.file));
  $("videos").replaceChildren(...savedReels().toReversed().map(entry));
  return watchVideo(chosen);
}

export const result = {
  ...watching,
  async enter(video) {
    await refresh();
    if (state.mode !== result) return;
    await show(savedReels().find(({ id }) => id === video) ?? savedReels().at(-1));
  },
  finished: ({ result: { video } }) => result.enter(video),
};
