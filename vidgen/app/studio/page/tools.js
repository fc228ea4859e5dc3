// Pointer gestures on the canvas. Every gesture is one step of the history.

import { History, UNKNOWN, bounds, drop, fill, heal, lift, polygon, region, stroke, union } from "./grid.js";

export class Tools {
  // `changed(box)` is called during a gesture, `finished()` after it, `picked(id)` when a class is picked from the map.
  constructor(view, { changed, finished }) {
    Object.assign(this, { view, changed, finished, picked: null });
    this.gestures = {}; // tools of the present mode, by name: { down, drag, up }, and perhaps their own history
    this.outline = null; // returns the points of an outline between two corners
    this.tool = "brush";
    this.id = 0;
    this.erased = UNKNOWN;
    this.size = 16;
    this.corners = [];
    this.object = null;
    this.panning = null;
    this.holdsSpace = false;
    const { canvas } = view;
    canvas.addEventListener("pointerdown", (event) => this.down(event));
    canvas.addEventListener("pointermove", (event) => this.move(event));
    canvas.addEventListener("pointerup", () => this.up());
    canvas.addEventListener("pointercancel", () => this.up());
    canvas.addEventListener("pointerleave", () => this.hover(null));
    canvas.addEventListener("wheel", (event) => this.wheel(event), { passive: false });
    canvas.addEventListener("dblclick", () => this.close());
  }

  // An `earlier` history goes on if it ends with the same map.
  open(grid, pixelAspect = 1, earlier = null) {
    const goesOn = earlier && earlier.grid.ids.length === grid.ids.length && earlier.grid.ids.every((id, place) => id === grid.ids[place]);
    this.grid = grid;
    this.history = goesOn ? Object.assign(earlier, { grid }) : new History(grid);
    this.grabbed = null;
    this.corners = [];
    this.object = null;
    this.last = null;
    this.view.marks = [];
    this.view.show(grid, pixelAspect);
  }

  choose(tool) {
    this.tool = tool;
    this.corners = [];
    this.object = null;
    this.view.marks = [];
    this.view.draw();
  }

  radius(event) {
    const pressure = event.pointerType === "pen" && event.pressure > 0 ? 0.25 + 0.75 * event.pressure : 1;
    return (this.size / 2) * pressure;
  }

  apply(box) {
    if (!box) return;
    this.history.touch(box);
    this.view.refresh(box);
    this.changed(box);
  }

  // A complete single change, such as a fill. Returns whether anything changed.
  step(change) {
    this.history.begin();
    this.apply(change());
    if (!this.history.commit()) return false;
    this.finished();
    return true;
  }

  down(event) {
    if (!this.grid || (event.button !== 0 && event.button !== 1)) return;
    event.preventDefault();
    this.view.canvas.focus();
    this.view.canvas.setPointerCapture(event.pointerId);
    const place = this.view.place(event);
    const [x, y] = [Math.floor(place.x), Math.floor(place.y)];
    if (event.button === 1 || this.holdsSpace) this.panning = place;
    else if (this.tool === "fill") this.step(() => fill(this.grid, x, y, this.id));
    else if (this.tool === "pick") this.picked(this.grid.at(x, y));
    else if (this.tool === "polygon") this.corner(place);
    else if (this.gestures[this.tool]) this.gestures[this.tool].down(this.view.inside(place), event);
    else if (this.tool === "move") this.grab(x, y, place);
    else {
      this.history.begin();
      this.last = { ...place, r: this.radius(event) };
      this.from = this.last;
      if (this.tool !== "line") this.draw(this.last);
    }
  }

  move(event) {
    if (!this.grid) return;
    const place = this.view.place(event);
    this.hover(place);
    if (this.panning) return this.view.pan(this.panning.x - place.x, this.panning.y - place.y);
    if (this.gestures[this.tool]) return this.gestures[this.tool].drag(place);
    if (this.grabbed) return this.drag(place);
    if (this.tool === "polygon" && this.corners.length) return this.reach(place);
    if (!this.last) return;
    if (this.tool === "line") {
      this.view.marks = [this.from, place];
      this.last = { ...place, r: this.radius(event) };
      this.view.draw();
      return;
    }
    const passed = event.getCoalescedEvents?.() ?? [];
    for (const one of passed.length ? passed : [event]) this.draw({ ...this.view.place(one), r: this.radius(one) });
  }

  up() {
    this.panning = null;
    if (this.gestures[this.tool]) return this.gestures[this.tool].up();
    if (this.grabbed) {
      this.grabbed = null;
      if (this.history.commit()) this.finished();
      return;
    }
    if (!this.last) return;
    if (this.tool === "line") {
      this.view.marks = [];
      this.apply(stroke(this.grid, this.from, this.last, this.id));
    }
    this.last = null;
    if (this.history.commit()) this.finished();
  }

  draw(to) {
    this.apply(stroke(this.grid, this.last, to, this.tool === "eraser" ? this.erased : this.id));
    this.last = to;
  }

  hover(place) {
    const hasBrush = place && ["brush", "eraser", "line"].includes(this.tool);
    this.view.brush = hasBrush ? { ...place, r: this.size / 2 } : null;
    this.view.draw();
  }

  wheel(event) {
    if (!this.grid) return;
    event.preventDefault();
    if (event.altKey) this.resize(event.deltaY < 0 ? 1.15 : 1 / 1.15);
    else {
      // A trackpad sends many small steps, and a pinch as steps with Ctrl; a mouse sends about 100 pixels or 3 lines a notch.
      const pixels = event.deltaY * (event.deltaMode ? 33 : event.ctrlKey ? 5 : 1);
      this.view.zoom(1.2 ** (-Math.max(-200, Math.min(200, pixels)) / 100), event);
      this.view.pan(event.deltaX / this.view.unit, 0);
    }
  }

  resize(factor) {
    this.size = Math.min(120, Math.max(1, factor > 1 ? Math.ceil(this.size * factor) : Math.floor(this.size * factor)));
    document.getElementById("size").value = this.size;
  }

  corner(place) {
    const [first] = this.corners;
    const isClosed = first && this.corners.length > 2 && Math.hypot(first.x - place.x, first.y - place.y) < 6 / this.view.scale;
    if (isClosed) return this.close();
    const last = this.corners.at(-1);
    this.corners.push(...(last && this.outline ? this.outline(last, place).slice(1) : [place]));
    this.view.marks = [...this.corners];
    this.view.draw();
  }

  // The outline up to the pointer.
  reach(place) {
    const last = this.corners.at(-1);
    this.view.marks = [...this.corners, ...(this.outline ? this.outline(last, place) : [place])];
    this.view.draw();
  }

  close() {
    const corners = this.outline && this.corners.length > 2 ? [...this.corners, ...this.outline(this.corners.at(-1), this.corners[0])] : this.corners;
    this.corners = [];
    this.view.marks = [];
    if (corners.length > 2) this.step(() => polygon(this.grid, corners, this.id));
    this.view.draw();
  }

  // --- objects ---------------------------------------------------------------------------------------------------------

  grab(x, y, place) {
    const isSame = this.object && this.grid.at(x, y) === this.object.lifted.id && this.covers(x, y);
    if (!isSame) {
      const found = this.grid.at(x, y);
      if (found === null || found === UNKNOWN) return;
      const members = region(this.grid, x, y);
      const lifted = lift(this.grid, members);
      const before = this.grid.ids.slice();
      const hole = heal(this.grid, members);
      const ground = this.grid.ids.slice();
      this.grid.ids.set(before);
      this.object = { lifted, ground, box: hole, dx: 0, dy: 0, scale: 1, angle: 0 };
    }
    this.history.begin();
    this.grabbed = { place, dx: this.object.dx, dy: this.object.dy };
  }

  covers(x, y) {
    const { box } = this.object;
    return x >= box.x0 && x < box.x1 && y >= box.y0 && y < box.y1;
  }

  drag(place) {
    this.object.dx = this.grabbed.dx + place.x - this.grabbed.place.x;
    this.object.dy = this.grabbed.dy + place.y - this.grabbed.place.y;
    this.apply(this.put());
  }

  // Pastes the object by its transformation onto the map that it was cut from.
  put() {
    const { object, grid } = this;
    const former = object.box;
    const width = former.x1 - former.x0;
    for (let y = former.y0; y < former.y1; y++) {
      const start = y * grid.width + former.x0;
      grid.ids.set(object.ground.subarray(start, start + width), start);
    }
    const box = object.isRemoved ? null : drop(grid, object.lifted, object);
    object.box = box ?? bounds(grid, [former.y0 * grid.width + former.x0]);
    return union(former, box);
  }

  transform(change) {
    if (!this.object) return;
    this.step(() => {
      Object.assign(this.object, change(this.object));
      return this.put();
    });
  }

  remove() {
    this.transform(() => ({ isRemoved: true }));
    this.object = null;
  }

  // Leaves the object in place and picks up a copy next to it.
  duplicate() {
    if (!this.object) return;
    this.object.ground = this.grid.ids.slice();
    this.transform(({ dx, dy, lifted }) => ({ dx: dx + lifted.width / 2, dy }));
  }

  get snapshots() {
    return Object.values(this.gestures).find(({ history }) => history)?.history;
  }

  // Strokes and other changes are undone in the order in which they were made.
  undo() {
    const [stroke, change] = [this.history.done.at(-1)?.time ?? 0, this.snapshots?.done.at(-1)?.time ?? 0];
    if (change > stroke) this.snapshots.undo();
    else this.back(this.history.undo());
  }

  redo() {
    const [stroke, change] = [this.history.undone.at(-1)?.time ?? Infinity, this.snapshots?.undone.at(-1)?.time ?? Infinity];
    if (change < stroke) this.snapshots.redo();
    else this.back(this.history.redo());
  }

  back(box) {
    if (!box) return;
    this.object = null;
    this.view.refresh(box);
    this.changed(box);
    this.finished();
  }
}
