// Requests to the studio's server.

import { coalesced, guarded, say, sleep } from "./ui.js";

const SAVE_AFTER_MS = 400;
const RETRY_MS = 1000;
export const NO_ANSWER = "The studio does not answer. Is it still running in the terminal?";

const CHANGED_ELSEWHERE = "The project was changed in another tab. Reload the page to see the changes.";

export class Refusal extends Error {} // an error that the server explained

export async function ask(path, { method = "GET", json, body } = {}) {
  const options = { method, body: json ? JSON.stringify(json) : body };
  if (json) options.headers = { "Content-Type": "application/json" };
  let answer;
  try {
    answer = await fetch(path, options);
  } catch {
    reconnect();
    throw new Error(NO_ANSWER);
  }
  if (answer.ok) return answer;
  throw failure(answer.status, await answer.text());
}

const askSession = () => fetch("api/session").then((answer) => answer.json()).catch(() => null);
let session = askSession();

// Waits until the server answers, and announces "reconnected" if it was away or is another one.
export const reconnect = coalesced(async () => {
  let [found, wasAway] = [await askSession(), false];
  for (; !found; wasAway = true) found = await sleep(RETRY_MS).then(askSession);
  if (!wasAway && found === (await session)) return;
  session = found;
  dispatchEvent(new Event("reconnected"));
});

export function failure(status, text) {
  let [message, mayPass] = [text, false];
  try {
    ({ error: message = text, may_pass: mayPass } = JSON.parse(text));
  } catch {
    // plain text
  }
  return Object.assign(new (status === 400 ? Refusal : Error)(message || `the server answered ${status}`), { mayPass });
}

export const read = async (path) => (await ask(path)).json();
export const post = async (path, json) => (await ask(path, { method: "POST", json })).json();
export const bytes = async (answer) => new Uint8Array(await answer.arrayBuffer());

// Sends a file, and returns its id.
export async function upload(path, file) {
  const answer = await ask(`${path}?${new URLSearchParams({ name: file.name })}`, { method: "POST", body: file });
  return (await answer.json()).id;
}

// Saves documents one after the other, each with the version that it replaces. What cannot be sent waits for the next try.
export class Saver {
  constructor() {
    this.versions = new Map();
    this.waiting = new Map();
    this.unanswered = new Map();
    this.refusals = new Map(); // of documents that the page still shows as they were refused
    this.timer = null;
    this.last = Promise.resolve();
  }

  get isIdle() {
    return !this.waiting.size && !this.unanswered.size;
  }

  // Notes that the page shows this version of a document.
  loaded(path, version) {
    this.versions.set(path, version);
    this.refusals.delete(path);
  }

  // Begins with the versions of a project's documents, whose paths share a prefix.
  open(prefix, versions) {
    Object.assign(this, { prefix, versions: new Map(), refusals: new Map() });
    for (const [name, version] of Object.entries(versions)) this.loaded(prefix + name, version);
  }

  // Saves, and fails unless the server then holds just what the page shows.
  confirm() {
    return this.flush(async () => {
      const stored = await read(`${this.prefix}versions`);
      const names = [...Object.keys(stored), ...[...this.versions.keys()].map((path) => path.slice(this.prefix.length))];
      if (names.some((name) => (stored[name] ?? "0") !== (this.versions.get(this.prefix + name) ?? "0"))) throw new Error(CHANGED_ELSEWHERE);
      for (const refusal of this.refusals.values()) throw refusal;
    });
  }

  // `content()` gives the options of the request, `saved(answer)` gets the answer.
  plan(path, content, saved = () => {}) {
    this.waiting.set(path, { content, saved });
    this.timer ??= setTimeout(guarded(() => this.flush()), SAVE_AFTER_MS);
  }

  // Nothing else is saved until `check()` has ended.
  flush(check) {
    clearTimeout(this.timer);
    this.timer = null;
    const former = this.last;
    this.last = (async () => {
      await former.catch(() => {}); // already reported to its caller
      const results = [];
      for (const path of [...this.waiting.keys()]) results.push(await this.send(path).catch((error) => error));
      const error = results.find((result) => result instanceof Error);
      if (error) throw error;
      await check?.();
    })();
    return this.last;
  }

  async send(path) {
    const document = this.waiting.get(path);
    if (!document) return;
    this.waiting.delete(path);
    try {
      const earlier = this.unanswered.get(path);
      if (earlier) await this.put(path, earlier); // it may have been saved; only its answer tells the version to replace
      document.saved(await this.put(path, structuredClone(document.content())));
      if (earlier) say("Saved.");
    } catch (error) {
      if (error instanceof Refusal) {
        this.unanswered.delete(path);
        this.refusals.set(path, error);
      } else {
        if (!this.waiting.has(path)) this.waiting.set(path, document);
        this.timer ??= setTimeout(guarded(() => this.flush()), 5 * SAVE_AFTER_MS);
      }
      throw error;
    }
  }

  async put(path, options) {
    this.unanswered.set(path, options);
    const query = new URLSearchParams({ version: this.versions.get(path) ?? "0" });
    const answer = await (await ask(`${path}?${query}`, { method: "PUT", ...options })).json();
    this.loaded(path, answer.version);
    this.unanswered.delete(path);
    return answer;
  }
}
