// Files and folders that are dropped or chosen, and their way to the server.

import { hideProgress, showProgress } from "./jobs.js";
import { NO_ANSWER, failure } from "./server.js";
import { $, guarded, say } from "./ui.js";

const targets = new Map(); // elements that take a drop, and what they do with it
const NEAR_PIXELS = 80; // a drop this near to a box goes into it
const MAX_GIB = 8; // the server refuses more at once, but a browser only shows that answer after it has sent everything

const isHidden = (name) => name.startsWith(".");
const promised = (call) => new Promise(call);

// [{ path, file }] of an entry, which may be a folder.
async function filesIn(entry) {
  if (entry.isFile) return [{ path: entry.fullPath.slice(1), file: await promised((...ends) => entry.file(...ends)) }];
  const [reader, files] = [entry.createReader(), []];
  for (;;) {
    const batch = await promised((...ends) => reader.readEntries(...ends));
    if (!batch.length) return files;
    files.push(...(await Promise.all(batch.filter(({ name }) => !isHidden(name)).map(filesIn))).flat());
  }
}

async function filesOf({ items, files }) {
  const entries = [...items].filter(({ kind }) => kind === "file").map((item) => item.webkitGetAsEntry());
  if (!entries.some((entry) => entry?.isDirectory)) return [...files].map((file) => ({ path: file.name, file }));
  say("Reading the folder …");
  const found = (await Promise.all(entries.map(filesIn))).flat();
  if (!found.length) throw new Error("The folder is empty.");
  return found;
}

// Opens the browser's dialog for an input.
export function choose(input, take) {
  input.onchange = guarded(() => {
    const files = [...input.files].filter(({ name }) => !isHidden(name)).map((file) => ({ path: file.webkitRelativePath || file.name, file }));
    input.value = "";
    return files.length && take(files);
  });
  input.click();
}

export const takeDrops = (element, take) => targets.set(element, take);

// Sends files as one request, which can be stopped, and returns the id that the server gives them.
export function send(path, files) {
  const what = files.length > 1 ? `${files.length.toLocaleString("en")} files` : files[0].path;
  if (files.reduce((sum, { file }) => sum + file.size, 0) > MAX_GIB * 2 ** 30) {
    return Promise.reject(new Error(`${what}: larger than ${MAX_GIB} GiB (open it with 'vidgen studio FILE')`));
  }
  const list = JSON.stringify(files.map(({ path, file }) => [path, file.size]));
  const request = new XMLHttpRequest();
  const show = (done, total) => showProgress(request, { what: `Opening ${what}`, done, total }, () => request.abort());
  say("");
  show(0, 0);
  return promised((resolve, reject) => {
    request.upload.onprogress = ({ loaded, total }) => show(loaded, total);
    request.onload = () => (request.status === 200 ? resolve(JSON.parse(request.response).id) : reject(failure(request.status, request.response)));
    request.onerror = () => reject(new Error(NO_ANSWER));
    request.onabort = () => reject(new Error("Stopped."));
    request.open("POST", path);
    request.send(new Blob([`${list}\n`, ...files.map(({ file }) => file)]));
  }).finally(() => hideProgress(request));
}

// The box that a drop goes into, if any. The start page has only one, so all of it counts.
function targetAt({ clientX: x, clientY: y }) {
  const distance = (box) => {
    const { left, top, right, bottom } = box.getBoundingClientRect();
    return box === $("dropzone") ? 0 : Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom));
  };
  const near = [...targets.keys()].filter((box) => box.offsetParent && !box.disabled && distance(box) <= NEAR_PIXELS);
  return near.sort((a, b) => distance(a) - distance(b))[0];
}

for (const kind of ["dragover", "dragleave", "drop"]) {
  addEventListener(kind, guarded(async (event) => {
    if (event.target.matches?.("dialog input") || !event.dataTransfer.types.includes("Files")) return;
    event.preventDefault(); // the browser would leave the page for the file
    if (document.querySelector("dialog[open]")) return; // beside its field
    const target = targetAt(event);
    for (const box of targets.keys()) box.classList.toggle("over", kind === "dragover" && box === target);
    if (kind !== "drop") return;
    if (target) await targets.get(target)(await filesOf(event.dataTransfer));
    else say("Drop files into a dashed box. To open them as a new project, drop them on the start page.");
  }));
}
