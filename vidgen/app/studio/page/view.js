// A canvas that shows a grid over a picture, with zoom and pan. Ids are drawn in their colors without smoothing.

import { UNKNOWN } from "./grid.js";

const REACH = 8; // pixels of the screen within which two places count as one

// A picture of places in a map: `test(place, x, y)` tells which of them get the color [red, green, blue, alpha].
export function stencil({ width, height }, [red, green, blue, alpha], test) {
  const pixels = new Uint32Array(width * height);
  const color = ((alpha << 24) | (blue << 16) | (green << 8) | red) >>> 0;
  for (let y = 0, place = 0; y < height; y++) for (let x = 0; x < width; x++, place++) if (test(place, x, y)) pixels[place] = color;
  const canvas = new OffscreenCanvas(width, height);
  canvas.getContext("2d").putImageData(new ImageData(new Uint8ClampedArray(pixels.buffer), width), 0, 0);
  return canvas;
}

// Lines through points, visible on any footage. `unit` is the size of a map pixel on the screen.
export function outlined(context, unit, ...lines) {
  context.beginPath();
  for (const points of lines) points.forEach(({ x, y }, place) => (place ? context.lineTo(x, y) : context.moveTo(x, y)));
  for (const [strokeStyle, width] of [["#0008", 3.5], ["#fff", 1.5]]) Object.assign(context, { strokeStyle, lineWidth: width / unit }).stroke();
}

export function dot(context, unit, { x, y }, fillStyle = "#2f81f7") {
  context.beginPath();
  context.arc(x, y, 4.5 / unit, 0, 2 * Math.PI);
  Object.assign(context, { fillStyle, strokeStyle: "#fff", lineWidth: 1.5 / unit }).fill();
  context.stroke();
}

// Darkens all but a rectangle, [left, top, right, bottom] in shares of the frame.
export function spotlight(context, unit, { width, height }, [left, top, right, bottom]) {
  const [a, b] = [{ x: left * width, y: top * height }, { x: right * width, y: bottom * height }];
  context.beginPath();
  context.rect(0, 0, width, height);
  context.rect(a.x, a.y, b.x - a.x, b.y - a.y);
  Object.assign(context, { fillStyle: "#000a" }).fill("evenodd");
  outlined(context, unit, [a, { x: b.x, y: a.y }, b, { x: a.x, y: b.y }, a]);
}

export class View {
  // `overlay(context, unit)` draws over everything.
  constructor(canvas, overlay) {
    this.overlay = overlay;
    this.canvas = canvas;
    this.context = canvas.getContext("2d");
    this.map = document.createElement("canvas");
    this.grid = null;
    this.photo = this.original = null;
    this.wipe = 0; // the share of the canvas's width that shows the original
    this.colors = new Uint32Array(256);
    this.opacity = 0.35;
    this.showsMap = true;
    this.scale = 1;
    this.x = 0;
    this.y = 0;
    this.marks = [];
    this.brush = null;
    this.unit = 1; // pixels of the screen for each pixel of the map
    this.ghosts = []; // canvases drawn over the map
    this.waiting = false;
    new ResizeObserver(() => this.draw()).observe(canvas);
  }

  // The canvas is stretched by the width of a pixel, so that all places stay those of the stored frame.
  show(grid, pixelAspect) {
    const isOther = !this.grid || this.grid.width !== grid.width || this.grid.height !== grid.height;
    this.grid = grid;
    this.map.width = grid.width;
    this.map.height = grid.height;
    const viewer = this.canvas.closest("#viewer");
    viewer.style.setProperty("--shape", (pixelAspect * grid.width) / grid.height);
    viewer.classList.toggle("wide", grid.width > 1.4 * grid.height);
    if (isOther) [this.scale, this.x, this.y] = [1, 0, 0];
    this.refresh(grid.box);
  }

  setColors(colors) {
    this.colors.set(colors.map(([red, green, blue]) => (blue << 16) | (green << 8) | red)); // little-endian RGBA
  }

  // Paints a changed rectangle of ids: translucent over a photo, with solid outlines.
  refresh(changed) {
    if (!changed) return;
    const { ids, width: row } = this.grid;
    const box = this.grid.clipped(changed.x0 - 2, changed.y0 - 2, changed.x1 + 2, changed.y1 + 2);
    const width = box.x1 - box.x0;
    const pixels = new Uint32Array(width * (box.y1 - box.y0));
    const [inner, edge] = this.photo ? [255 * this.opacity, this.opacity && 255] : [255, 255];
    const [across, down] = row > 640 ? [2, 2 * row] : [1, row];
    for (let y = box.y0, to = 0; y < box.y1; y++) {
      for (let x = box.x0, at = y * row + x; x < box.x1; x++, at++, to++) {
        const id = ids[at];
        if (id === UNKNOWN) continue;
        const endsAcross = (x >= across && ids[at - across] !== id) || (x + across < row && ids[at + across] !== id);
        const isEdge = endsAcross || (ids[at - down] ?? id) !== id || (ids[at + down] ?? id) !== id;
        pixels[to] = this.colors[id] | ((isEdge && this.colors[id] ? edge : inner) << 24);
      }
    }
    const image = new ImageData(new Uint8ClampedArray(pixels.buffer), width);
    this.map.getContext("2d").putImageData(image, box.x0, box.y0);
    this.draw();
  }

  // The grid position under a pointer.
  place(event) {
    const frame = this.canvas.getBoundingClientRect();
    const [across, down] = [(event.clientX - frame.left) / frame.width, (event.clientY - frame.top) / frame.height];
    return { x: (across * this.grid.width) / this.scale + this.x, y: (down * this.grid.height) / this.scale + this.y };
  }

  inside({ x, y }) {
    return { x: Math.min(this.grid.width - 1, Math.max(0, x)), y: Math.min(this.grid.height - 1, Math.max(0, y)) };
  }

  isNear(a, b) {
    return Math.hypot(a.x - b.x, a.y - b.y) * this.unit < REACH;
  }

  zoom(factor, event) {
    const before = this.place(event);
    this.scale = Math.min(32, Math.max(1, this.scale * factor));
    const after = this.place(event);
    this.pan(before.x - after.x, before.y - after.y);
  }

  pan(dx, dy) {
    const { width, height } = this.grid;
    this.x = Math.min(width - width / this.scale, Math.max(0, this.x + dx));
    this.y = Math.min(height - height / this.scale, Math.max(0, this.y + dy));
    this.draw();
  }

  draw() {
    if (this.waiting || !this.grid) return;
    this.waiting = true;
    requestAnimationFrame(() => {
      this.waiting = false;
      if (this.grid) this.paint();
    });
  }

  paint() {
    const { canvas, context, grid } = this;
    const width = Math.max(1, Math.round(canvas.clientWidth * devicePixelRatio));
    const height = Math.max(1, Math.round((width * grid.height) / grid.width));
    if (canvas.width !== width || canvas.height !== height) [canvas.width, canvas.height] = [width, height];
    const unit = (width / grid.width) * this.scale;
    this.unit = unit / devicePixelRatio;
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, width, height);
    context.setTransform(unit, 0, 0, unit, -this.x * unit, -this.y * unit);
    context.imageSmoothingEnabled = true;
    if (this.photo) context.drawImage(this.photo, 0, 0, grid.width, grid.height);
    if (this.photo && this.original && this.wipe) {
      const share = (this.x + (this.wipe * grid.width) / this.scale) / grid.width;
      context.drawImage(this.original, 0, 0, share * this.original.width, this.original.height, 0, 0, share * grid.width, grid.height);
    }
    context.imageSmoothingEnabled = false;
    if (this.showsMap) context.drawImage(this.map, 0, 0);
    for (const ghost of this.ghosts) context.drawImage(ghost, 0, 0);
    outlined(context, this.unit, this.marks);
    this.overlay(context, this.unit);
    if (this.brush) {
      context.strokeStyle = "#fff";
      context.beginPath();
      context.arc(this.brush.x, this.brush.y, this.brush.r, 0, 2 * Math.PI);
      context.stroke();
    }
  }
}
