// The Loop mode: a clip as a seamless loop of its own frames, or as a new variation.

import { begin } from "./jobs.js";
import { $, capitalized, markChoice, onChoice, say } from "./ui.js";
import { watchVideo, watching } from "./watch.js";
import { isWorking, reelOf, savedReels } from "./workspace.js";

const chosen = { seconds: "", method: "fast", vary: "motion" };
const latest = () => savedReels().findLast(({ kind }) => kind === "clip_loop" || kind === "variation");
const seconds = () => Number(chosen.seconds) || null;

export const loop = {
  ...watching,
  enter: (video) => watchVideo(reelOf(video) ?? latest() ?? reelOf("clip")),
  async finished({ state, result, lines }) {
    if (state !== "done") return;
    await loop.enter(result.video);
    const warnings = lines.filter((line) => /^warning/i.test(line)).map((line) => line.split(": ").at(-1));
    say([result.description, ...warnings].filter(Boolean).map((text) => `${capitalized(text)}.`).join(" "));
  },
};

for (const name of Object.keys(chosen)) {
  const choices = $(`loop-${name}`);
  markChoice(choices, chosen[name]);
  onChoice(choices, (value) => markChoice(choices, (chosen[name] = value)));
}
$("make-loop").onclick = () => begin("clip-loop", { seconds: seconds() });
$("make-variation").onclick = () => begin("variations", { ...chosen, seconds: seconds() });
addEventListener("updated", () => ($("make-loop").disabled = $("make-variation").disabled = isWorking()));
