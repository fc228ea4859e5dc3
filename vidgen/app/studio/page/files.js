// Files and folders that are dropped or chosen, and their way to the server.

import { hideProgress, showProgress } from "./jobs.js";
import { NO_ANSWER, failure } from "./server.js";
import { all, guarded, say } from "./ui.js";

const targets = new Map(); // elements that take a drop, and what they do with it; null stands for the rest of the window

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

for (const kind of ["dragover", "dragleave", "drop"]) {
  addEventListener(kind, guarded(async (event) => {
    if (event.target.matches?.("dialog input") || !event.dataTransfer.types.includes("Files")) return;
    event.preventDefault();
    const target = [...targets.keys()].find((element) => element?.contains(event.target)) ?? null;
    for (const zone of all(".drop")) zone.classList.toggle("over", kind === "dragover" && (target ? zone === target : zone.id === "dropzone"));
    if (kind === "drop") await targets.get(target)(await filesOf(event.dataTransfer));
  }));
}
