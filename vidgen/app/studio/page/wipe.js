// The wipe between two sides of a frame, which every mode shares.

import { $ } from "./ui.js";
import { view } from "./workspace.js";

let isOffered = false;

function show() {
  const isOn = isOffered && $("compare").ariaPressed === "true";
  $("compare").hidden = !isOffered;
  $("wiper").hidden = !isOn;
  $("wiper").style.setProperty("--wipe", `${$("wipe").value}%`);
  view.wipe = isOn ? $("wipe").value / 100 : 0;
  view.draw();
}

// Names the left and the right side; null if there is nothing to compare.
export function offerWipe(names) {
  isOffered = Boolean(names);
  names?.forEach((name, side) => ($("wiper").children[side].textContent = name));
  show();
}

// Opens the wipe at a percentage of the width, or closes it with 0.
export function setWipe(percent) {
  $("compare").ariaPressed = percent > 0;
  $("wipe").value = percent || 50;
  show();
}

addEventListener("entered", () => {
  offerWipe(null);
  setWipe(0);
});
$("wipe").oninput = show;
$("compare").onclick = () => setWipe($("compare").ariaPressed === "true" ? 0 : 50);
