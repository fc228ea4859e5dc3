// Outlines that follow the edges of a picture: the cheapest path between two points, where edges cost little.
// Source: Mortensen and Barrett, Intelligent Scissors for Image Composition, SIGGRAPH 1995.

const MARGIN = 24;
const FLAT = 1;
const SHARP = 0.04;

// Blurs RGBA pixels with a binomial kernel, whose deviation is one pixel. WebKit has no `filter` for a canvas.
function blur(pixels, width, height) {
  const along = (values, stride, length) =>
    values.map((value, at) => {
      const place = Math.floor(at / stride) % length;
      if (place < 2 || place >= length - 2) return value;
      return (6 * value + 4 * (values[at - stride] + values[at + stride]) + values[at - 2 * stride] + values[at + 2 * stride]) / 16;
    });
  return along(along(pixels, 4, width), 4 * width, height);
}

// The cost of each pixel, low on strong edges.
export function costs(photo, width, height) {
  const context = new OffscreenCanvas(width, height).getContext("2d", { willReadFrequently: true });
  context.drawImage(photo, 0, 0, width, height);
  const data = blur(context.getImageData(0, 0, width, height).data, width, height);
  const strength = new Float32Array(width * height);
  let total = 0;
  for (let y = 1; y + 1 < height; y++) {
    for (let x = 1; x + 1 < width; x++) {
      const place = y * width + x;
      let found = 0;
      for (let channel = 0; channel < 3; channel++) {
        const at = 4 * place + channel;
        const dx = data[at + 4] - data[at - 4];
        const dy = data[at + 4 * width] - data[at - 4 * width];
        found = Math.max(found, dx * dx + dy * dy);
      }
      strength[place] = Math.sqrt(found);
      total += strength[place];
    }
  }
  const usual = (4 * total) / strength.length + 8;
  return strength.map((value) => SHARP + (FLAT - SHARP) * Math.exp(-value / usual));
}

// Points from `from` to `to`, by Dijkstra's algorithm in the rectangle around both.
export function path(cost, width, height, from, to) {
  const clamp = ({ x, y }) => [Math.min(width - 1, Math.max(0, Math.floor(x))), Math.min(height - 1, Math.max(0, Math.floor(y)))];
  const [fx, fy] = clamp(from);
  const [tx, ty] = clamp(to);
  const x0 = Math.max(0, Math.min(fx, tx) - MARGIN);
  const y0 = Math.max(0, Math.min(fy, ty) - MARGIN);
  const columns = Math.min(width, Math.max(fx, tx) + MARGIN + 1) - x0;
  const rows = Math.min(height, Math.max(fy, ty) + MARGIN + 1) - y0;
  const start = (fy - y0) * columns + fx - x0;
  const end = (ty - y0) * columns + tx - x0;
  const distance = new Float64Array(columns * rows).fill(Infinity); // as exact as the sums that are compared with it
  const parent = new Int32Array(columns * rows).fill(-1);
  const heap = new Heap();
  distance[start] = 0;
  heap.push(0, start);
  while (heap.size) {
    const [reached, place] = heap.pop();
    if (place === end) break;
    if (reached > distance[place]) continue;
    const x = place % columns;
    const y = (place - x) / columns;
    for (let dy = -1; dy <= 1; dy++) {
      for (let dx = -1; dx <= 1; dx++) {
        const [nx, ny] = [x + dx, y + dy];
        if ((!dx && !dy) || nx < 0 || ny < 0 || nx >= columns || ny >= rows) continue;
        const next = ny * columns + nx;
        const length = reached + cost[(ny + y0) * width + nx + x0] * (dx && dy ? Math.SQRT2 : 1);
        if (length < distance[next]) {
          distance[next] = length;
          parent[next] = place;
          heap.push(length, next);
        }
      }
    }
  }
  const points = [];
  for (let place = end; place >= 0; place = parent[place]) points.push({ x: (place % columns) + x0 + 0.5, y: Math.floor(place / columns) + y0 + 0.5 });
  return points.reverse();
}

class Heap {
  constructor() {
    this.keys = [];
    this.values = [];
  }

  get size() {
    return this.keys.length;
  }

  push(key, value) {
    let place = this.size;
    while (place > 0) {
      const above = (place - 1) >> 1;
      if (this.keys[above] <= key) break;
      this.keys[place] = this.keys[above];
      this.values[place] = this.values[above];
      place = above;
    }
    this.keys[place] = key;
    this.values[place] = value;
  }

  pop() {
    const top = [this.keys[0], this.values[0]];
    const key = this.keys.pop();
    const value = this.values.pop();
    const count = this.size;
    if (!count) return top;
    let place = 0;
    for (;;) {
      let below = 2 * place + 1;
      if (below >= count) break;
      if (below + 1 < count && this.keys[below + 1] < this.keys[below]) below += 1;
      if (this.keys[below] >= key) break;
      this.keys[place] = this.keys[below];
      this.values[place] = this.values[below];
      place = below;
    }
    this.keys[place] = key;
    this.values[place] = value;
    return top;
  }
}
