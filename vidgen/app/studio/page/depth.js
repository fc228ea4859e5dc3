// The Depth mode: the depth of a photo in colors, and brushes that bring its parts nearer or push them away.

import { begin } from "./jobs.js";
import { setClasses } from "./palette.js";
import { post } from "./server.js";
import { $, busy, coalesced, guarded } from "./ui.js";
import { offerWipe } from "./wipe.js";
import { enter, isWorking, readMap, route, state, view } from "./workspace.js";

const BRUSHES = [
  { name: "Much nearer", color: [255, 255, 255] },
  { name: "Nearer", color: [255, 214, 120] },
  { name: "Farther", color: [120, 170, 255] },
  { name: "Much farther", color: [20, 30, 90] },
];
const STROKE_OPACITY = 0.1; // the colors of the depth must show through

function noteOn(isEstimated) {
  const { camera, like } = state.project.loop;
  if (like) return "A photo that moves like a clip has no camera, so its depth is not used.";
  if (camera === "none") return "The camera stands still, so the depth is not used. Choose a move under Animate.";
  if (camera === "drive") return "A drive finds the depth of its street by itself. Choose another move under Animate.";
  return isEstimated ? "" : "The networks that estimate depth could not be downloaded, so the photo is flat until you paint it.";
}

const render = coalesced(async () => {
  const { ticket } = state;
  if (state.mode !== depth) return;
  const answer = await busy("Estimating the depth", post(route("loop/depth")));
  const picture = Object.assign(new Image(), { src: `${answer.depth.url}0` });
  await picture.decode();
  if (ticket !== state.ticket) return;
  $("depth-note").textContent = noteOn(answer.is_estimated);
  view.photo = picture;
  offerWipe(["Photo", "Depth"]);
});

export const depth = {
  tool: "brush",
  brush: 0.07,
  maps: "depth",
  load: readMap,
  show: render,
  saved: render,
  reconnected: render,
  save: () => begin("loop"),
  canSave: () => !isWorking(),
  enter() {
    view.opacity = STROKE_OPACITY;
    $("depth-note").textContent = "";
    setClasses(BRUSHES, 1);
  },
  leave: () => (view.opacity = $("opacity").value / 100),
};

$("to-animate").onclick = guarded(() => enter("animate"));
