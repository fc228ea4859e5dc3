// A label map in the browser: exact ids, one byte per pixel. Every change returns the changed rectangle, or null.
// Where a map is unpainted, another one may be seen through it.

export const UNKNOWN = 255;
const MOST_STEPS = 1000;

export class Grid {
  constructor(width, height, ids = null, under = null) {
    this.width = width;
    this.height = height;
    this.ids = ids ?? new Uint8Array(width * height).fill(UNKNOWN);
    this.under = under;
  }

  // The id that is seen at a place.
  at(x, y) {
    if (x < 0 || y < 0 || x >= this.width || y >= this.height) return null;
    const id = this.ids[y * this.width + x];
    return id === UNKNOWN && this.under ? this.under[y * this.width + x] : id;
  }

  // The ids that are seen in a rectangle.
  seen(box) {
    const part = this.copy(box);
    if (!this.under) return part;
    const width = box.x1 - box.x0;
    for (let place = 0; place < part.length; place++) {
      if (part[place] === UNKNOWN) part[place] = this.under[(box.y0 + Math.floor(place / width)) * this.width + box.x0 + (place % width)];
    }
    return part;
  }

  get box() {
    return { x0: 0, y0: 0, x1: this.width, y1: this.height };
  }

  // The part of a rectangle inside the grid.
  clipped(x0, y0, x1, y1) {
    const box = { x0: Math.max(0, x0), y0: Math.max(0, y0), x1: Math.min(this.width, x1), y1: Math.min(this.height, y1) };
    return box.x0 < box.x1 && box.y0 < box.y1 ? box : null;
  }

  copy(box) {
    const width = box.x1 - box.x0;
    const part = new Uint8Array(width * (box.y1 - box.y0));
    for (let y = box.y0, to = 0; y < box.y1; y++, to += width) {
      const from = y * this.width + box.x0;
      part.set(this.ids.subarray(from, from + width), to);
    }
    return part;
  }

  paste(box, part) {
    const width = box.x1 - box.x0;
    for (let y = box.y0, from = 0; y < box.y1; y++, from += width) {
      this.ids.set(part.subarray(from, from + width), y * this.width + box.x0);
    }
    return box;
  }
}

export function union(a, b) {
  if (!a || !b) return a ?? b;
  return { x0: Math.min(a.x0, b.x0), y0: Math.min(a.y0, b.y0), x1: Math.max(a.x1, b.x1), y1: Math.max(a.y1, b.y1) };
}

// A stroke with round ends between two points, with a varying radius (tablet pressure).
export function stroke(grid, from, to, id) {
  const reach = Math.max(from.r, to.r) + 1;
  const box = grid.clipped(
    Math.floor(Math.min(from.x, to.x) - reach),
    Math.floor(Math.min(from.y, to.y) - reach),
    Math.ceil(Math.max(from.x, to.x) + reach) + 1,
    Math.ceil(Math.max(from.y, to.y) + reach) + 1,
  );
  if (!box) return null;
  const dx = to.x - from.x;
  const dy = to.y - from.y;
  const length = dx * dx + dy * dy;
  for (let y = box.y0; y < box.y1; y++) {
    for (let x = box.x0; x < box.x1; x++) {
      const px = x + 0.5 - from.x;
      const py = y + 0.5 - from.y;
      const t = length === 0 ? 0 : Math.min(1, Math.max(0, (px * dx + py * dy) / length));
      const ex = px - t * dx;
      const ey = py - t * dy;
      const r = Math.max(0.71, from.r + t * (to.r - from.r)); // a one-pixel brush always hits a pixel
      if (ex * ex + ey * ey <= r * r) grid.ids[y * grid.width + x] = id;
    }
  }
  return box;
}

// All pixels with centers inside a polygon, by the even-odd rule.
export function polygon(grid, points, id) {
  if (points.length < 3) return null;
  const ys = points.map((point) => point.y);
  const top = Math.max(0, Math.floor(Math.min(...ys)));
  const bottom = Math.min(grid.height, Math.ceil(Math.max(...ys)));
  let box = null;
  for (let y = top; y < bottom; y++) {
    const center = y + 0.5;
    const crossings = [];
    for (let i = 0; i < points.length; i++) {
      const a = points[i];
      const b = points[(i + 1) % points.length];
      if (a.y <= center !== b.y <= center) crossings.push(a.x + ((center - a.y) / (b.y - a.y)) * (b.x - a.x));
    }
    crossings.sort((a, b) => a - b);
    for (let i = 0; i + 1 < crossings.length; i += 2) {
      const x0 = Math.max(0, Math.ceil(crossings[i] - 0.5));
      const x1 = Math.min(grid.width, Math.ceil(crossings[i + 1] - 0.5));
      if (x0 >= x1) continue;
      grid.ids.fill(id, y * grid.width + x0, y * grid.width + x1);
      box = union(box, { x0, y0: y, x1, y1: y + 1 });
    }
  }
  return box;
}

// The connected pixels of one id around a point, as a list of indexes.
export function region(grid, x, y) {
  const { width, height } = grid;
  const ids = grid.under ? grid.seen(grid.box) : grid.ids;
  const found = grid.at(x, y);
  if (found === null) return [];
  const seen = new Uint8Array(ids.length);
  const members = [y * width + x];
  seen[members[0]] = 1;
  for (let next = 0; next < members.length; next++) {
    const place = members[next];
    const column = place % width;
    const visit = (other) => {
      if (!seen[other] && ids[other] === found) {
        seen[other] = 1;
        members.push(other);
      }
    };
    if (column > 0) visit(place - 1);
    if (column + 1 < width) visit(place + 1);
    if (place >= width) visit(place - width);
    if (place + width < width * height) visit(place + width);
  }
  return members;
}

export function bounds(grid, members) {
  let box = null;
  for (const place of members) {
    const x = place % grid.width;
    const y = (place - x) / grid.width;
    if (!box) box = { x0: x, y0: y, x1: x + 1, y1: y + 1 };
    if (x < box.x0) box.x0 = x;
    if (x >= box.x1) box.x1 = x + 1;
    if (y < box.y0) box.y0 = y;
    if (y >= box.y1) box.y1 = y + 1;
  }
  return box;
}

export function fill(grid, x, y, id) {
  if (grid.at(x, y) === null || grid.at(x, y) === id) return null;
  const members = region(grid, x, y);
  for (const place of members) grid.ids[place] = id;
  return bounds(grid, members);
}

// Gives every listed pixel the id of the nearest pixel outside, to fill the hole behind an object.
export function heal(grid, members) {
  const { width, height, ids } = grid;
  const open = new Uint8Array(ids.length);
  for (const place of members) open[place] = 1;
  const queue = [];
  const neighbors = (place) => {
    const column = place % width;
    const found = [];
    if (column > 0) found.push(place - 1);
    if (column + 1 < width) found.push(place + 1);
    if (place >= width) found.push(place - width);
    if (place + width < width * height) found.push(place + width);
    return found;
  };
  for (const place of members) if (neighbors(place).some((other) => !open[other])) queue.push(place);
  for (let next = 0; next < queue.length; next++) {
    const place = queue[next];
    if (!open[place]) continue;
    const known = neighbors(place).find((other) => !open[other]);
    ids[place] = ids[known];
    open[place] = 0;
    for (const other of neighbors(place)) if (open[other]) queue.push(other);
  }
  return bounds(grid, members);
}

// Cuts an object out of the map; `shape` is its mask within its bounds.
export function lift(grid, members) {
  const box = bounds(grid, members);
  const width = box.x1 - box.x0;
  const shape = new Uint8Array(width * (box.y1 - box.y0));
  for (const place of members) {
    const x = place % grid.width;
    shape[((place - x) / grid.width - box.y0) * width + x - box.x0] = 1;
  }
  return { id: grid.ids[members[0]], box, shape, width, height: box.y1 - box.y0 };
}

// Pastes an object, moved, scaled and rotated about its center (nearest pixel: no new ids at its edge).
export function drop(grid, object, { dx = 0, dy = 0, scale = 1, angle = 0 } = {}) {
  const cx = (object.box.x0 + object.box.x1) / 2 + dx;
  const cy = (object.box.y0 + object.box.y1) / 2 + dy;
  const reach = (scale * Math.hypot(object.width, object.height)) / 2 + 1;
  const box = grid.clipped(Math.floor(cx - reach), Math.floor(cy - reach), Math.ceil(cx + reach), Math.ceil(cy + reach));
  if (!box) return null;
  const cos = Math.cos(-angle) / scale;
  const sin = Math.sin(-angle) / scale;
  for (let y = box.y0; y < box.y1; y++) {
    for (let x = box.x0; x < box.x1; x++) {
      const px = x + 0.5 - cx;
      const py = y + 0.5 - cy;
      const u = Math.floor(cos * px - sin * py + object.width / 2);
      const v = Math.floor(sin * px + cos * py + object.height / 2);
      if (u >= 0 && v >= 0 && u < object.width && v < object.height && object.shape[v * object.width + u]) {
        grid.ids[y * grid.width + x] = object.id;
      }
    }
  }
  return box;
}

// Undo and redo, one stroke at a time. Only changed rectangles are stored; the oldest are dropped to limit memory.
export class History {
  constructor(grid, limit = 64 * 2 ** 20) {
    this.grid = grid;
    this.limit = limit;
    this.done = [];
    this.undone = [];
    this.before = null;
    this.size = 0;
  }

  begin() {
    this.before = this.grid.ids.slice();
    this.box = null;
  }

  touch(box) {
    this.box = union(this.box, box);
    return box;
  }

  commit() {
    const { before, box } = this;
    this.before = null;
    if (!before || !box) return null;
    const old = new Grid(this.grid.width, this.grid.height, before).copy(box);
    const now = this.grid.copy(box);
    if (old.every((id, place) => id === now[place])) return null;
    this.done.push({ box, old, now, time: performance.now() });
    for (const step of this.undone) this.size -= 2 * step.old.length;
    this.undone = [];
    this.size += 2 * old.length;
    while ((this.size > this.limit || this.done.length > MOST_STEPS) && this.done.length > 1) this.size -= 2 * this.done.shift().old.length;
    return box;
  }

  undo() {
    const step = this.done.pop();
    if (!step) return null;
    this.undone.push(step);
    return this.grid.paste(step.box, step.old);
  }

  redo() {
    const step = this.undone.pop();
    if (!step) return null;
    this.done.push(step);
    return this.grid.paste(step.box, step.now);
  }
}

// The same for a small JSON value, which `read()` returns and `restore(value)` replaces.
export class Snapshots {
  constructor(read, restore) {
    Object.assign(this, { read, restore, done: [], undone: [] });
  }

  begin() {
    this.before = JSON.stringify(this.read());
  }

  commit() {
    const now = JSON.stringify(this.read());
    if (now === this.before) return false;
    this.done = [...this.done, { old: this.before, now, time: performance.now() }].slice(-MOST_STEPS);
    this.undone = [];
    return true;
  }

  undo() {
    this.undone.push(this.done.pop());
    this.restore(JSON.parse(this.undone.at(-1).old));
  }

  redo() {
    this.done.push(this.undone.pop());
    this.restore(JSON.parse(this.done.at(-1).now));
  }
}
