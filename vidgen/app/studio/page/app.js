// The entry point: connects the modes and the controls that they share.

import { animate } from "./animate.js";
import { check } from "./check.js";
import { depth } from "./depth.js";
import { download } from "./downloads.js";
import { draw } from "./draw.js";
import { edit } from "./edit.js";
import { UNKNOWN } from "./grid.js";
import { stopJob } from "./jobs.js";
import { learn } from "./learn.js";
import { loop } from "./loop.js";
import { result } from "./result.js";
import { select } from "./select.js";
import { NO_ANSWER, post } from "./server.js";
import "./shortcuts.js";
import { start } from "./start.js";
import { street } from "./street.js";
import { $, all, guarded, say } from "./ui.js";
import { announce, chooseTool, confirmSaved, enter, isWorking, modes, offers, openProject, refresh, rename, revisit, route, saver, showGhosts, snap, state, tools, view } from "./workspace.js";

Object.assign(modes, { start, select, edit, animate, depth, loop, street, learn, check, result, draw });

addEventListener("updated", () => {
  const { project, mode } = state;
  $("title").textContent = project?.name ?? "";
  document.title = [project?.name, "vidgen studio"].filter(Boolean).join(" – ");
  $("save").disabled = !mode.canSave?.();
  if (!project) return;
  const offered = offers();
  for (const tab of all("nav button")) {
    tab.hidden = !(tab.dataset.mode in offered) && modes[tab.dataset.mode] !== mode;
    tab.disabled = !offered[tab.dataset.mode];
  }
  $("opened-as").hidden = project.videos.length > 0;
  if (document.activeElement !== $("reading")) $("reading").value = project.has_maps ? "maps" : project.is_drive ? "drive" : "footage";
  $("reading").options[0].text = project.frames > 1 ? "a filmed clip" : "a photo";
  $("reading").options[1].hidden = project.frames < 2;
  const missed = Object.entries(project.overlooked).map(([name, runs]) => {
    const frames = runs.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(", ");
    return `Check frames ${frames}: they show a person or a vehicle for which “${name}” was not found.`;
  });
  const hidesIdentities = project.classes.some(({ name }) => /(\bfaces|plates)\b/i.test(name));
  const caution = hidesIdentities && "Distant and half-hidden faces and plates can be missed. Watch the result before you publish it.";
  const note = project.has_maps && mode === check ? null : project.note; // it is about their street
  $("note").textContent = [note, ...missed, caution].filter(Boolean).join(" ");
  $("doubt").hidden = !$("note").textContent;
});
// An error stays until the user does the next thing, or answers its question.
for (const [kind, targets] of Object.entries({ click: "button", pointerdown: "canvas", change: "*", drop: "*" })) {
  addEventListener(kind, ({ target }) => target.closest?.(targets) && $("status").matches(".bad") && $("accept").hidden && say(""), true);
}
// What is started by a click is not started again by the rest of a double click, even if it has already ended.
function ignore(event) {
  event.stopPropagation();
  event.preventDefault();
}
addEventListener("click", (event) => event.detail > 1 && event.target.closest("header .actions, .cards, .primary") && ignore(event), true);
addEventListener("beforeunload", (event) => {
  if (!saver.isIdle) event.preventDefault();
});

for (const button of all("[data-tool]")) button.onclick = () => chooseTool(button.dataset.tool);
for (const button of all("nav button")) button.onclick = guarded(() => enter(button.dataset.mode));
$("opacity").oninput = () => {
  view.opacity = $("opacity").value / 100;
  view.refresh(view.grid?.box);
};
$("size").oninput = () => (tools.size = Number($("size").value));
$("unsure").onchange = $("onion").onchange = guarded(showGhosts);
$("snap").onchange = () => {
  if ($("snap").checked) chooseTool("polygon");
  snap();
};
$("undo").onclick = () => tools.grid && tools.undo();
$("redo").onclick = () => tools.grid && tools.redo();
$("clear").onclick = () => {
  if (!tools.grid) return;
  tools.step(() => tools.grid.ids.fill(UNKNOWN) && tools.grid.box);
  state.mode.clear?.();
};
$("reading").onchange = guarded(async () => {
  const [{ id }, kind] = [state.project, $("reading").value];
  $("reading").blur();
  try {
    await stopJob();
    await post(`api/projects/${id}/reading?kind=${kind}`);
    await openProject(id, kind === "footage" ? undefined : "street");
  } finally {
    announce("updated");
  }
});
$("help").onclick = () => $("shortcuts").showModal();
$("home").onclick = guarded(() => enter("start"));
$("save").onclick = guarded(() => state.mode.save());
$("archive").onclick = guarded(async () => {
  const [path, name] = [route("archive"), `${state.project.stem}.zip`];
  await confirmSaved();
  await download(path, name);
});
$("title").onclick = guarded(() => rename(state.project.id, state.project.name));

addEventListener("reconnected", guarded(async () => {
  if ($("status").textContent === NO_ANSWER) say("");
  if (state.project && !isWorking()) await refresh();
  await state.mode.reconnected?.();
}));
addEventListener("popstate", revisit);
await revisit();
