// Hands files to the browser. It is said that one was sent only after the server has answered with it.

import { ask } from "./server.js";
import { make, say } from "./ui.js";

const KEEP_MS = 60_000;

function handOver(href, name) {
  make("a", { href, download: name }).click();
  say(`${name} was sent to your downloads.`);
}

// A file that may be too large for the page to hold. The browser fetches it, but would not tell the page of a failure.
export async function download(path, name) {
  await (await ask(path)).body.cancel();
  handOver(path, name);
}

// A file that the server makes for each request.
export async function downloadMade(path, name) {
  const href = URL.createObjectURL(await (await ask(path)).blob());
  handOver(href, name);
  setTimeout(() => URL.revokeObjectURL(href), KEEP_MS);
}
