import { Camera } from "./camera.js";
import { Film } from "./film.js";
import { frames as keyFrames } from "./keys.js";
import { Grid, UNKNOWN } from "./grid.js";
import { Live } from "./live.js";
import { showCommands } from "./pictures.js";
import { $, Saver, ask, guarded, say } from "./server.js";
import { costs, path } from "./snap.js";
import { Tools } from "./tools.js";
import { View, stencil } from "./view.js";

const NUM_THUMBNAILS = 12;
const WORDS = { spread: "Labeling the clip", learn: "Learning", film: "Rendering" };
const PAST = [230, 60, 40, 255];
const FUTURE = [40, 170, 70, 255];
const UNSURE = [255, 255, 255, 170];

const state = { project: null, classes: [], frame: 0, mode: "labels", live: null, second: null, seed: 0, opening: 0, isPlaying: false };
const saver = new Saver();
const view = new View($("canvas"));
const tools = new Tools(view, {
  changed: (box) => {
    state.live?.send(box);
    state.second?.send(box);
  },
  finished: () => planSave(),
  picked: (id) => id !== null && id < state.classes.length && chooseClass(id),
});
const film = new Film(view, {
  refreshed: ({ under }) => {
    if (!tools.grid.under) return;
    tools.grid.under = under;
    view.refresh(tools.grid.box);
    tools.changed(tools.grid.box);
  },
  changed: () => saver.plan(`api/projects/${state.project.id}/edits`, () => ({ json: { objects: film.objects } })),
  opened: guarded((frame) => openFrame(frame)),
});
view.extras.push((context, unit) => {
  if (tools.objects && tools.tool === "move") film.draw(context, unit);
});
const complain = (text) => say(text, true);

// --- projects ----------------------------------------------------------------------------------------------------------

async function showStart() {
  await saver.flush();
  close();
  say("");
  $("start").hidden = false;
  $("work").hidden = $("steps").hidden = $("timeline").hidden = $("modes").hidden = $("object").hidden = true;
  for (const name of ["snap", "unsure", "onion", "pictures"]) $(name).hidden = true;
  $("title").textContent = "";
  $("films").replaceChildren();
  $("films").dataset.names = "";
  history.replaceState(null, "", "#");
  const projects = await (await ask("api/projects")).json();
  $("projects").replaceChildren(
    ...projects.map(({ id, name, error }) => {
      const item = document.createElement("li");
      const button = document.createElement("button");
      const image = document.createElement("img");
      const text = document.createElement("span");
      image.src = `api/projects/${id}/frames/0?small=true`;
      image.alt = "";
      text.textContent = error ?? name;
      button.append(image, text);
      button.disabled = Boolean(error);
      button.onclick = guarded(() => openProject(id));
      item.append(button);
      return item;
    }),
  );
  await Promise.all([openFirst(), showCommands()]);
}

// A model and a map to draw on right away.
async function openFirst(model = "") {
  const ticket = ++state.opening;
  const query = new URLSearchParams({ project: model });
  const { classes, width, height, brush, models } = await (await ask(`api/first?${query}`)).json();
  const ids = new Uint8Array(await (await ask(`api/first/map?${query}`)).arrayBuffer());
  if (ticket !== state.opening || $("start").hidden) return; // a project was opened while the model loaded
  $("models").replaceChildren(
    "Or draw with",
    ...Object.entries(models).map(([id, name]) => {
      const button = document.createElement("button");
      button.textContent = name;
      button.setAttribute("aria-pressed", id === model);
      button.onclick = guarded(() => openFirst(id));
      return button;
    }),
  );
  state.project = null;
  state.mode = "labels";
  tools.objects = tools.outline = null;
  film.open(null);
  $("work").hidden = false;
  setClasses(classes);
  chooseClass(brush.id);
  chooseTool("brush");
  tools.size = $("size").value = brush.size;
  view.photo = null;
  view.ghosts = [];
  tools.open(new Grid(width, height, ids));
  connect(null, model);
  say("Draw on the map to change the picture.");
}

async function upload(file) {
  say(`Copying ${file.name} ...`);
  const answer = await ask(`api/projects?${new URLSearchParams({ name: file.name })}`, { method: "POST", body: file });
  await openProject((await answer.json()).id);
}

async function openProject(id) {
  await saver.flush();
  close();
  state.project = await (await ask(`api/projects/${id}`)).json();
  const { name, frames, frame, classes, spread, learned, versions } = state.project;
  saver.versions.set(`api/projects/${id}/edits`, versions.edits);
  history.replaceState(null, "", `#${id}`);
  $("start").hidden = $("pictures").hidden = true;
  $("work").hidden = $("steps").hidden = $("snap").hidden = false;
  $("title").textContent = name;
  $("timeline").hidden = frames < 2;
  $("frame").max = frames - 1;
  $("export").href = `api/projects/${id}/archive`;
  film.open(state.project);
  setClasses(classes);
  showThumbnails();
  showWork();
  await changeMode(spread && learned ? "film" : "labels", Math.min(frame, frames - 1));
  say(state.project.painted.length || spread ? "" : "Paint this frame roughly, then spread the labels over the clip.");
}

function close() {
  showCamera(null);
  state.isPlaying = false;
  for (const name of ["live", "second"]) {
    state[name]?.close();
    state[name] = null;
  }
  for (const name of ["picture", "source", "second", "wiping", "reseed", "pair", "styles", "camera"]) $(name).hidden = true;
  $("pair").setAttribute("aria-pressed", false);
  $("latency").textContent = "";
}

// Labels say what the clip shows; the film may show something else.
async function changeMode(mode, frame = state.frame) {
  await saver.flush();
  state.mode = mode;
  tools.objects = mode === "film" ? film : null;
  $("modes").hidden = !state.project.spread;
  $("object").hidden = $("onion").hidden = $("track").hidden = mode !== "film";
  $("unsure").hidden = mode === "film" || !state.project.spread;
  for (const button of document.querySelectorAll("[data-mode]")) {
    button.setAttribute("aria-checked", button.dataset.mode === mode);
    button.setAttribute("aria-pressed", button.dataset.mode === mode);
  }
  chooseTool(mode === "film" ? "move" : "brush");
  await openFrame(frame);
}

function showThumbnails() {
  const { id, frames } = state.project;
  const count = Math.min(NUM_THUMBNAILS, frames);
  $("thumbnails").replaceChildren(
    ...Array.from({ length: count }, (_, place) => {
      const index = count === 1 ? 0 : Math.round((place * (frames - 1)) / (count - 1));
      const button = document.createElement("button");
      const image = document.createElement("img");
      image.src = `api/projects/${id}/frames/${index}?small=true`;
      image.alt = `frame ${index}`;
      image.loading = "lazy";
      button.append(image);
      button.dataset.frame = index;
      button.onclick = guarded(() => openFrame(index));
      return button;
    }),
  );
}

// --- frames ------------------------------------------------------------------------------------------------------------

async function load(index) {
  const { id } = state.project;
  const photo = new Image();
  photo.src = `api/projects/${id}/frames/${index}`;
  const [map] = await Promise.all([state.mode === "film" ? film.moment(index) : readLabels(index), photo.decode()]);
  return { photo, ...map };
}

async function readLabels(index) {
  const answer = await ask(`api/projects/${state.project.id}/maps/${index}`);
  return {
    layer: new Uint8Array(await answer.arrayBuffer()),
    origin: answer.headers.get("X-Map"),
    version: answer.headers.get("X-Version"),
  };
}

async function openFrame(index, loading = null) {
  const ticket = ++state.opening;
  await saver.flush();
  const found = await (loading ?? load(index));
  if (ticket !== state.opening) return; // another frame was opened since
  const { id, width, height, painted, learned, frames } = state.project;
  const isFilm = state.mode === "film";
  state.frame = index;
  saver.versions.set(mapPath(), found.version);
  view.photo = found.photo;
  $("source").src = found.photo.src;
  tools.outline = null;
  if ($("snap").getAttribute("aria-pressed") === "true") snap();
  tools.open(new Grid(width, height, found.layer, isFilm ? found.under : null));
  if (isFilm) film.show(index, found);
  $("frame").value = index;
  const seconds = (index / state.project.rate).toFixed(2);
  $("number").textContent = `${index} of ${frames - 1}, ${isFilm ? `${seconds} s` : found.origin}`;
  for (const button of $("thumbnails").children) {
    button.classList.toggle("painted", painted.includes(Number(button.dataset.frame)));
  }
  if (learned && !state.live) connect(state.project);
  state.live?.show(tools.grid, index);
  state.second?.show(tools.grid, index);
  if (!state.isPlaying) await showGhosts();
  else view.ghosts = [];
}

const mapPath = () => `api/projects/${state.project.id}/${state.mode === "film" ? "layers" : "maps"}/${state.frame}`;

// Onion skin, or places where the label map is a guess.
async function showGhosts() {
  const { project, frame, mode } = state;
  const isOn = (name) => !$(name).hidden && $(name).getAttribute("aria-pressed") === "true";
  let ghosts = [];
  if (mode === "film" && isOn("onion")) {
    const step = Math.max(1, Math.round(project.rate / 4));
    const around = [[frame - step, PAST], [frame + step, FUTURE]].filter(([index]) => index >= 0 && index < project.frames);
    ghosts = await Promise.all(
      around.map(async ([index, color]) => {
        const { under, layer } = await film.moment(index);
        const { width } = project;
        const ids = new Grid(width, project.height, layer, under).seen(tools.grid.box);
        const now = tools.grid.seen(tools.grid.box);
        const isEdge = (map, place, x, y) => (x && map[place] !== map[place - 1]) || (y && map[place] !== map[place - width]);
        return stencil(project, color, (place, x, y) => isEdge(ids, place, x, y) && !isEdge(now, place, x, y)); // only what moves
      }),
    );
  } else if (mode === "labels" && isOn("unsure")) {
    const guesses = new Uint8Array(await (await ask(`api/projects/${project.id}/guesses/${frame}`)).arrayBuffer());
    ghosts = [stencil(project, UNSURE, (place, x, y) => guesses[place] && (x + y) % 8 < 2)];
  }
  if (frame !== state.frame || mode !== state.mode) return;
  view.ghosts = ghosts;
  view.draw();
}

function snap() {
  const { width, height } = state.project;
  const cost = costs(view.photo, width, height);
  tools.outline = (from, to) => path(cost, width, height, from, to);
}

async function play() {
  state.isPlaying = !state.isPlaying;
  $("play").textContent = state.isPlaying ? "Pause" : "Play";
  if (!state.isPlaying) return showGhosts();
  const { project } = state;
  try {
    let index = (state.frame + 1) % project.frames;
    let loading = load(index);
    while (state.isPlaying && state.project === project) {
      const due = performance.now() + 1000 / project.rate;
      await openFrame(index, loading);
      if (state.frame !== index) break; // somebody went elsewhere
      index = (index + 1) % project.frames;
      loading = load(index);
      await state.live?.settled();
      await new Promise((resolve) => setTimeout(resolve, Math.max(0, due - performance.now())));
    }
    await loading.catch(() => {});
  } finally {
    state.isPlaying = false;
    $("play").textContent = "Play";
  }
}

function planSave() {
  if (!state.project) return;
  const { project, frame, mode } = state;
  const { ids } = tools.grid;
  saver.plan(mapPath(), () => ({ body: ids.slice() }), ({ painted }) => {
    project[mode === "film" ? "layers" : "painted"] = painted;
    if (mode === "film" && state.project === project) film.drawTrack();
    if (frame === state.frame && mode === "labels" && state.mode === mode) $("number").textContent = `${frame} of ${project.frames - 1}, painted`;
  });
}

// --- the picture -------------------------------------------------------------------------------------------------------

function connect(project, model = project.id) {
  close();
  const { width, height } = tools.grid;
  state.seed = 0;
  state.live = new Live({ project: model, size: { width, height }, picture: $("picture"), caption: $("latency"), complain });
  if (!project) state.live.show(tools.grid, null);
  $("wiping").hidden = !project;
  wipe();
  guarded(() => describeModel(model))();
}

async function describeModel(id) {
  const { live } = state;
  const { seed, styles, classes, reference, camera } = await (await ask(`api/model?${new URLSearchParams({ project: id })}`)).json();
  if (live !== state.live) return;
  $("reseed").hidden = $("pair").hidden = !seed;
  $("camera").hidden = !camera;
  $("styles").hidden = !styles.length && !classes.length && !reference;
  const chosen = {};
  const others = [];
  const field = (text, input) => {
    const item = document.createElement("label");
    item.append(`${text} `, input);
    others.push(item);
  };
  const wish = (wishes) => [state.live, state.second].forEach((one) => one?.wish(wishes));
  if (classes.length) {
    const select = document.createElement("select");
    select.append(...classes.map((name) => new Option(name.replaceAll("_", " "), name)));
    select.onchange = () => wish({ class_name: select.value });
    field("Draw", select);
  }
  if (reference) {
    const input = document.createElement("input");
    input.type = "file";
    input.accept = "image/*";
    input.onchange = guarded(async () => {
      const answer = await ask(`api/references?${new URLSearchParams({ project: id })}`, { method: "POST", body: input.files[0] });
      wish({ reference: (await answer.json()).id });
    });
    field("Colors from", input);
  }
  $("styles").replaceChildren(
    ...others,
    ...styles.map(({ id: label, name, count }) => {
      const item = document.createElement("label");
      const select = document.createElement("select");
      select.append(new Option("any", ""), ...Array.from({ length: count }, (_, style) => new Option(style + 1, style)));
      select.onchange = () => {
        if (select.value === "") delete chosen[label];
        else chosen[label] = Number(select.value);
        wish({ styles: chosen });
      };
      item.append(`${name} `, select);
      return item;
    }),
  );
}

function pair() {
  const isOn = !state.second;
  $("pair").setAttribute("aria-pressed", isOn);
  $("second").hidden = !isOn;
  if (!isOn) {
    state.second.close();
    state.second = null;
    return;
  }
  const { width, height } = tools.grid;
  const wishes = { ...state.live.wishes, seed: state.seed + 1 };
  state.second = new Live({ project: state.live.project, size: { width, height }, picture: $("other"), caption: $("others"), complain, wishes });
  state.second.show(tools.grid, state.live.frame);
}

// The camera takes the place of the canvas.
function showCamera(camera) {
  state.camera?.close();
  state.camera = camera;
  $("camera").setAttribute("aria-pressed", Boolean(camera));
  $("canvas").hidden = Boolean(camera);
  $("seen").hidden = !camera;
}

function toggleCamera() {
  const ended = (text) => {
    showCamera(null);
    state.live?.sendAll();
    if (text) complain(text);
  };
  if (state.camera) return ended();
  const { project, picture, caption } = state.live;
  showCamera(new Camera({ project, picture, caption, ended, video: $("seen"), wishes: () => state.live.wishes }));
  state.camera.open().catch((error) => ended(`Camera: ${error.message}`));
}

function reseed() {
  state.seed += state.second ? 2 : 1;
  state.live.wish({ seed: state.seed });
  state.second?.wish({ seed: state.seed + 1 });
}

function wipe() {
  const share = Number($("wipe").value);
  $("source").hidden = !state.project || share === 0;
  $("source").style.clipPath = `inset(0 ${100 - share}% 0 0)`;
}

// --- palette -----------------------------------------------------------------------------------------------------------

function setClasses(classes) {
  state.classes = classes;
  if (state.project) state.project.classes = classes;
  view.setColors(classes);
  showPalette();
  chooseClass(Math.min(tools.id, classes.length - 1));
}

function showPalette() {
  const buttons = state.classes.map(({ name, color }, id) => {
    const button = document.createElement("button");
    const swatch = document.createElement("i");
    swatch.style.background = `rgb(${color.join(" ")})`;
    button.append(swatch, name);
    button.setAttribute("role", "radio");
    if (id < 10) button.title = `Key ${(id + 1) % 10}`;
    button.onclick = () => chooseClass(id);
    button.ondblclick = guarded(() => rename(id));
    return button;
  });
  if (state.project) {
    const add = document.createElement("button");
    add.textContent = "Add class";
    add.onclick = guarded(() => addClass());
    buttons.push(add);
  }
  $("palette").replaceChildren(...buttons);
  $("search").hidden = state.classes.length <= 10; // these have digit keys
  $("search").value = "";
}

// Shows the classes whose names contain the text, and gives the first of them.
function findClasses() {
  const text = $("search").value.trim().toLowerCase();
  const fits = state.classes.map(({ name }) => name.toLowerCase().includes(text));
  fits.forEach((isShown, id) => ($("palette").children[id].hidden = !isShown));
  return fits.indexOf(true);
}

function chooseClass(id) {
  tools.id = id;
  [...$("palette").querySelectorAll('[role="radio"]')].forEach((button, place) => {
    button.setAttribute("aria-checked", place === id);
    button.setAttribute("aria-pressed", place === id);
  });
}

async function saveClasses(classes) {
  await ask(`api/projects/${state.project.id}/classes`, { method: "PUT", json: { classes } });
  setClasses(classes);
}

async function addClass() {
  const name = prompt("Name of the new class")?.trim();
  if (!name) return;
  const hue = (state.classes.length * 137.5) % 360;
  const context = new OffscreenCanvas(1, 1).getContext("2d");
  context.fillStyle = `hsl(${hue} 75% 50%)`;
  context.fillRect(0, 0, 1, 1);
  const color = [...context.getImageData(0, 0, 1, 1).data.slice(0, 3)];
  await saveClasses([...state.classes, { name, color }]);
  chooseClass(state.classes.length - 1);
}

async function rename(id) {
  if (!state.project) return;
  const name = prompt("New name", state.classes[id].name)?.trim();
  if (name) await saveClasses(state.classes.map((one, place) => (place === id ? { ...one, name } : one)));
}

// --- long-running jobs -------------------------------------------------------------------------------------------------

const duration = (seconds) =>
  seconds < 90 ? `${Math.round(seconds)} s` : seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;

async function begin(kind) {
  await saver.flush();
  const json = kind === "learn" ? { minutes: Number($("minutes").value) } : undefined;
  const query = kind === "film" ? `?over=${$("over").checked}` : "";
  state.project.job = await (await ask(`api/projects/${state.project.id}/${kind}${query}`, { method: "POST", json })).json();
  showWork();
}

function showWork() {
  const { job, spread, learned, films, id } = state.project;
  const isRunning = job?.state === "running";
  $("spread").disabled = isRunning;
  $("learn").disabled = isRunning || !spread;
  $("film").disabled = isRunning || !learned;
  $("stop").hidden = $("progress").hidden = !isRunning;
  showFilms(films, id);
  if (!isRunning) return;
  const { what, done, total, seconds_left: left } = job.progress;
  if (total) $("progress").value = done / total;
  else $("progress").removeAttribute("value");
  const latest = job.lines.at(-1);
  const text = job.kind === "learn" && latest ? latest : what;
  say(`${WORDS[job.kind]}${text ? `: ${text}` : ""}${left ? `, ${duration(left)} left` : ""}`);
  if (job.kind === "learn") guarded(() => showSample(id))();
  setTimeout(guarded(() => follow(id)), 1000);
}

async function follow(id) {
  if (state.project?.id !== id) return;
  let found;
  try {
    found = await (await ask(`api/projects/${id}`)).json();
  } catch (error) {
    setTimeout(guarded(() => follow(id)), 5000); // the server may come back
    throw error;
  }
  if (state.project?.id !== id) return;
  const { job, spread, learned, films } = found;
  Object.assign(state.project, { job, spread, learned, films });
  if (job?.state === "running") return showWork();
  if (job?.state === "failed") say(job.error, true);
  else if (job?.state === "stopped") say("Stopped. Progress is saved.");
  else if (job?.kind === "spread") say(`Labeled. ${next(job.result.paint_next)}`);
  else if (job) say(job.kind === "learn" ? "Learned. Move an object or paint over the film, and the picture follows." : "The film is below.");
  showWork();
  if (job?.state === "failed") return;
  if (job?.kind === "learn" && learned) {
    close(); // an open connection still draws with earlier weights
    await changeMode("film");
  } else if (job?.kind === "spread" && saver.isIdle) await changeMode("labels");
}

// The latest sample is shown until there is a model to draw with.
async function showSample(id) {
  if (state.live) return;
  const answer = await ask(`api/projects/${id}/sample`);
  if (answer.status !== 200 || state.live) return;
  if (state.sample) URL.revokeObjectURL(state.sample);
  state.sample = URL.createObjectURL(await answer.blob());
  $("picture").src = state.sample;
  $("picture").hidden = false;
  $("latency").textContent = "Training sample";
}

const next = (frames) => (frames?.length ? `Frame ${frames[0]} is the best one to correct next.` : "");

function showFilms(films, id) {
  const names = films.slice(-4).reverse();
  if ($("films").dataset.names === names.join()) return;
  $("films").dataset.names = names.join();
  $("films").replaceChildren(
    ...names.map((name) => {
      const figure = document.createElement("figure");
      const video = document.createElement("video");
      const caption = document.createElement("figcaption");
      video.src = `api/projects/${id}/films/${name}`;
      video.controls = video.loop = video.muted = video.playsInline = true;
      for (const [text, file] of [["Save film", name], ["Save label maps", name.replace(".mp4", ".labels.mkv")]]) {
        const link = document.createElement("a");
        link.href = `api/projects/${id}/films/${file}`;
        link.download = `${id}-${file}`;
        link.textContent = text;
        caption.append(link);
      }
      figure.append(video, caption);
      return figure;
    }),
  );
}

// --- controls ----------------------------------------------------------------------------------------------------------

function chooseTool(name) {
  tools.choose(name);
  for (const button of document.querySelectorAll("[data-tool]")) button.setAttribute("aria-pressed", button.dataset.tool === name);
}

function toggle(name) {
  if ($(name).hidden) return;
  $(name).setAttribute("aria-pressed", $(name).getAttribute("aria-pressed") !== "true");
  if (name !== "snap") return guarded(showGhosts)();
  tools.outline = null;
  if ($("snap").getAttribute("aria-pressed") === "true") {
    chooseTool("polygon");
    snap();
  }
}

const scaleBy = (factor) => () =>
  tools.objects ? film.change("scale", factor) : tools.transform(({ scale }) => ({ scale: scale * factor }));
const rotateBy = (degrees) => () =>
  tools.objects ? film.change("rotate", degrees) : tools.transform(({ angle }) => ({ angle: angle + (degrees * Math.PI) / 180 }));

const KEYS = {
  b: () => chooseTool("brush"),
  e: () => chooseTool("eraser"),
  l: () => chooseTool("line"),
  p: () => chooseTool("polygon"),
  f: () => chooseTool("fill"),
  i: () => chooseTool("pick"),
  v: () => chooseTool("move"),
  s: () => toggle("snap"),
  u: () => toggle("unsure"),
  o: () => toggle("onion"),
  k: () => tools.objects?.toggleKey(),
  h: () => tools.objects && $("hold").click(),
  w: () => {
    $("wipe").value = Number($("wipe").value) > 0 ? 0 : 50;
    wipe();
  },
  "[": () => tools.resize(1 / 1.2),
  "]": () => tools.resize(1.2),
  "/": () => $("search").focus(),
  "?": () => $("keys").showModal(),
  Enter: () => tools.close(),
  Escape: () => chooseTool(tools.tool),
  Delete: () => tools.remove(),
  Backspace: () => tools.remove(),
  d: () => tools.duplicate(),
  "+": scaleBy(1.1),
  "=": scaleBy(1.1),
  "-": scaleBy(1 / 1.1),
  ",": rotateBy(-5),
  ".": rotateBy(5),
  ArrowLeft: (event) => step(-1, event),
  ArrowRight: (event) => step(1, event),
};

const step = guarded(async (by, { shiftKey }) => {
  if (!state.project) return;
  let index = state.frame + by;
  if (shiftKey) {
    const { layers, painted } = state.project;
    const places = state.mode === "film" ? [...layers, ...film.objects.flatMap(keyFrames)] : painted;
    const further = places.filter((place) => (place - state.frame) * by > 0);
    if (!further.length) return;
    index = by > 0 ? Math.min(...further) : Math.max(...further);
  }
  if (index >= 0 && index < state.project.frames) await openFrame(index);
});

addEventListener("keydown", (event) => {
  if (event.target.closest?.("input, select, dialog")) return;
  if (event.key === " ") {
    if (event.target.closest?.("button, a")) return;
    if (!event.repeat) state.spaceAt = performance.now();
    tools.holdsSpace = true;
    event.preventDefault();
    return;
  }
  const hasControl = event.ctrlKey || event.metaKey;
  if (hasControl && event.key.toLowerCase() === "z") {
    event.preventDefault();
    if (event.shiftKey) tools.redo();
    else tools.undo();
    return;
  }
  if (hasControl || event.altKey) return;
  if (/^[0-9]$/.test(event.key)) {
    const id = (Number(event.key) + 9) % 10;
    if (id < state.classes.length) chooseClass(id);
    return;
  }
  const action = KEYS[event.key.length === 1 ? event.key.toLowerCase() : event.key];
  if (!action || (event.key === "Enter" && event.target.closest?.("button, a"))) return;
  event.preventDefault();
  action(event);
});
addEventListener("keyup", (event) => {
  if (event.key !== " " || !tools.holdsSpace) return;
  tools.holdsSpace = false;
  if (performance.now() - state.spaceAt < 300 && !tools.panning && !$("timeline").hidden) guarded(play)();
});
addEventListener("beforeunload", (event) => {
  if (!saver.isIdle) event.preventDefault();
});
for (const button of document.querySelectorAll("[data-tool]")) button.onclick = () => chooseTool(button.dataset.tool);
for (const button of document.querySelectorAll("[data-mode]")) button.onclick = guarded(() => changeMode(button.dataset.mode));
for (const name of ["snap", "unsure", "onion"]) $(name).onclick = () => toggle(name);
$("size").oninput = () => (tools.size = Number($("size").value));
$("opacity").oninput = () => {
  view.opacity = $("opacity").value / 100;
  view.draw();
};
$("wipe").oninput = wipe;
$("reseed").onclick = reseed;
$("camera").onclick = toggleCamera;
$("search").oninput = findClasses;
$("search").onkeydown = ({ key }) => {
  if (key !== "Enter" && key !== "Escape") return;
  if (key === "Enter" && findClasses() >= 0) chooseClass(findClasses());
  $("search").value = "";
  findClasses();
  $("canvas").focus();
};
$("pair").onclick = pair;
$("play").onclick = guarded(play);
$("undo").onclick = () => tools.undo();
$("redo").onclick = () => tools.redo();
$("clear").onclick = () => tools.step(() => {
  tools.grid.ids.fill(UNKNOWN);
  return tools.grid.box;
});
$("help").onclick = () => $("keys").showModal();
$("home").onclick = guarded(showStart);
$("frame").oninput = guarded(() => openFrame(Number($("frame").value)));
for (const kind of ["spread", "learn", "film"]) $(kind).onclick = guarded(() => begin(kind));
$("stop").onclick = guarded(() => ask(`api/projects/${state.project.id}/stop`, { method: "POST" }));
$("file").onchange = guarded(() => $("file").files.length && upload($("file").files[0]));
addEventListener("dragover", (event) => {
  event.preventDefault();
  $("dropzone").classList.add("over");
});
addEventListener("dragleave", () => $("dropzone").classList.remove("over"));
addEventListener("drop", (event) => {
  event.preventDefault();
  $("dropzone").classList.remove("over");
  if (event.dataTransfer.files.length) guarded(upload)(event.dataTransfer.files[0]);
});

chooseTool("brush");
const wanted = location.hash.slice(1);
guarded(async () => {
  try {
    await (wanted ? openProject(wanted) : showStart());
  } catch (error) {
    await showStart();
    throw error;
  }
})();
