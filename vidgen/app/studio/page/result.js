// The Results mode: all saved videos of the project.

import { ask } from "./server.js";
import { $, guarded, make } from "./ui.js";
import { watchVideo, watching } from "./watch.js";
import { refresh, route, savedReels, state } from "./workspace.js";

function show(chosen) {
  const entry = (reel) =>
    make("button", { ariaPressed: reel.id === chosen.id, onclick: guarded(() => show(reel)) }, reel.title, make("small", {}, reel.file));
  $("videos").replaceChildren(...savedReels().toReversed().map(entry));
  Object.assign($("delete-result"), { disabled: !chosen.file, onclick: guarded(() => remove(chosen)) });
  return watchVideo(chosen);
}

async function remove({ id, title }) {
  if (!confirm(`Delete “${title}” from the project?`)) return;
  await ask(route(`reels/${id}`), { method: "DELETE" });
  await result.enter();
}

export const result = {
  ...watching,
  async enter(video) {
    await refresh();
    if (state.mode !== result) return;
    await show(savedReels().find(({ id }) => id === video) ?? savedReels().at(-1) ?? state.project.reels[0]);
  },
  finished: ({ result: { video } }) => result.enter(video),
};
