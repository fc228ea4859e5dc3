// The start page: the drop zone, examples, projects, and commands with their results.

import { download } from "./downloads.js";
import { choose, send, takeDrops } from "./files.js";
import { showForm } from "./forms.js";
import { follow } from "./jobs.js";
import { ask, post, read } from "./server.js";
import { $, capitalized, guarded, icon, make, once, say } from "./ui.js";
import { enter, openProject, rename, state } from "./workspace.js";

const TITLES = {
  "generate-drive": "Generate a drive", keyframes: "Restyle a clip", sample: "Make variations", paint: "Painting to photo", "super-resolve": "Upscale",
};
const DATE = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });
const POLL_MS = 1000;
let listed = null; // the projects on the page, as JSON
let nextLook = null;

const card = (title, text, action) => make("button", { onclick: guarded(action) }, make("strong", {}, title), make("p", {}, text));

function projectCard({ id, name, changed, error, busy, version }) {
  const remove = guarded(async () => {
    if (!confirm(`Delete the project “${name}” with its saved videos?`)) return;
    await ask(`api/projects/${id}`, { method: "DELETE" });
    await showProjects();
  });
  const image = () => make("img", { src: `api/projects/${id}/frames/0?version=${version}`, alt: "", loading: "lazy" });
  const content = error ? [error] : [image(), make("strong", {}, name), make("p", {}, busy ? "Working …" : DATE.format(1000 * changed))];
  const open = make("button", { disabled: Boolean(error), onclick: guarded(() => openProject(id)) }, ...content);
  const onclick = guarded(() => rename(id, name).then(showProjects));
  const pencil = make("button", { className: "rename", title: "Rename the project", hidden: Boolean(error), onclick }, icon("rename"));
  return make("div", {}, open, pencil, make("button", { className: "delete", title: "Delete the project", onclick: remove }, icon("trash")));
}

// Asks again as long as one of them is busy.
async function showProjects() {
  const projects = await read("api/projects");
  if (JSON.stringify(projects) !== listed) $("projects").replaceChildren(...projects.map(projectCard));
  listed = JSON.stringify(projects);
  clearTimeout(nextLook);
  if (projects.some(({ busy }) => busy)) nextLook = setTimeout(guarded(() => state.mode === start && showProjects()), POLL_MS);
}

function commandCard(command) {
  const title = TITLES[command.name] ?? capitalized(command.name.replaceAll("-", " "));
  return card(title, command.help, () => showForm(command, title, showResults));
}

function resultCard(name) {
  const src = `api/pictures/${encodeURIComponent(name)}`;
  const shown = name.endsWith(".mp4") ? make("video", { src, muted: true, loop: true, autoplay: true }) : make("img", { src, alt: name });
  const onclick = guarded((event) => {
    event.preventDefault();
    return download(src, name);
  });
  return make("a", { href: src, download: name, title: `Download ${name}`, onclick }, shown);
}

const showResults = guarded(async () => {
  const { results, job } = await read("api/pictures");
  $("results").replaceChildren(...results.map(resultCard));
  const poll = async () => (await read("api/pictures")).job;
  const stop = () => ask("api/commands", { method: "DELETE" });
  const accept = () => post("api/pictures/accept-loss").then(() => say("")).then(showResults);
  if (job?.state !== "running" || !(await follow(job, { poll, stop, accept, isShown: () => state.mode === start }))) return;
  const { project } = (await poll()).result;
  if (project) return openProject(project, "street");
  await showResults();
  $("results").scrollIntoView();
  say("Done. Click the result to download it.");
});

export const start = {
  async enter() {
    const [commands] = await Promise.all([read("api/commands"), showProjects()]);
    const draw = card("Draw with a model", "Paint a street or a sketch, and the image follows.", () => enter("draw"));
    const drive = commands.find(({ name }) => name === "generate-drive");
    Object.assign($("generate"), { hidden: !drive, onclick: guarded(() => showForm(drive, TITLES[drive.name], showResults)) });
    $("commands").replaceChildren(draw, ...commands.filter((command) => command !== drive && command.name !== "animate").map(commandCard));
    showResults();
  },
  reconnected: showProjects,
  leave: () => $("results").replaceChildren(),
};

const open = async (files) => openProject(await send("api/drops", files));

takeDrops($("dropzone"), open);
$("choose").onclick = () => choose($("file"), open);
$("choose-folder").onclick = () => choose($("folder"), open);
const openExample = guarded(once(async (name, mode) => openProject((await post(`api/examples/${name}`)).id, mode)));
for (const button of $("examples").children) button.onclick = () => openExample(button.value, button.dataset.opens);
