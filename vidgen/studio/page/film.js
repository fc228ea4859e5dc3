// What changes in the film: objects with keys on the timeline, selected, moved, scaled and rotated on the canvas.

import { CHANGES, blank, contains, corners, frames, isEdited, isGone, keysAt, placed, removeKeys, retime, setKey, toggleGone } from "./keys.js";
import { $, ask, guarded, say } from "./server.js";

const REACH = 9; // of the handles, in pixels of the screen
const KNOB = 26;
const INSTANCES_OF_CLASS = 1000;

export class Film {
  // `refreshed()` is called with new maps of the present frame, `changed()` when there is something to save.
  constructor(view, { refreshed, changed, opened }) {
    Object.assign(this, { view, refreshed, changed, opened });
    this.project = null;
    this.objects = [];
    this.states = [];
    this.selected = -1;
    this.frame = 0;
    this.done = [];
    this.undone = [];
    this.isBusy = this.isStale = false;
    for (const [field, change, place, factor] of [["x", "move", 0, 1], ["y", "move", 1, 1], ["scale", "scale", 0, 100], ["angle", "rotate", 0, 1], ["bend", "bend", 0, 1]]) {
      $(field).onchange = () => {
        const value = Number($(field).value) / factor;
        if (!this.state || !Number.isFinite(value)) return;
        const values = [this.state[change]].flat();
        const [least, most] = { scale: [0.05, 20], bend: [-75, 75] }[change] ?? [-Infinity, Infinity];
        values[place] = Math.min(most, Math.max(least, value));
        this.edit((object) => setKey(object, change, this.frame, values));
      };
    }
    $("key").onclick = () => this.toggleKey();
    $("hold").onclick = () => this.edit((object) => {
      const keys = keysAt(object, this.frame);
      const isHeld = keys.every((key) => key.hold);
      for (const key of keys) key.hold = !isHeld;
    });
    $("hide").onclick = () => this.remove();
    $("copy").onclick = () => this.duplicate();
    $("forget").onclick = () => this.forget();
  }

  open(project) {
    this.project = project;
    this.objects = project?.edits ?? [];
    this.selected = -1;
    this.done = [];
    this.undone = [];
  }

  get object() {
    return this.objects[this.selected];
  }

  get state() {
    return this.states[this.selected];
  }

  // --- frames ------------------------------------------------------------------------------------------------------------

  async moment(index) {
    const { id, width, height } = this.project;
    const answer = await ask(`api/projects/${id}/moments/${index}`, { method: "POST", json: { objects: this.objects } });
    const bytes = new Uint8Array(await answer.arrayBuffer());
    return {
      under: bytes.slice(0, width * height),
      layer: bytes.slice(width * height),
      states: JSON.parse(answer.headers.get("X-Objects")),
      painted: Number(answer.headers.get("X-Layer")),
      version: answer.headers.get("X-Version"),
    };
  }

  show(index, moment) {
    this.frame = index;
    this.states = moment.states;
    this.describe();
  }

  // The present frame again, after a change. While a request runs, only the newest state waits.
  async refresh() {
    this.isStale = true;
    if (this.isBusy) return;
    this.isBusy = this.view.canvas.ariaBusy = true;
    try {
      while (this.isStale) {
        this.isStale = false;
        const { frame, project } = this;
        const moment = await this.moment(frame);
        if (frame !== this.frame || project !== this.project) continue;
        if (!this.isStale || !this.grabbed) this.states = moment.states;
        this.refreshed(moment);
        this.describe();
      }
    } finally {
      this.isBusy = this.view.canvas.ariaBusy = false;
    }
  }

  // --- changes -----------------------------------------------------------------------------------------------------------

  edit(change) {
    if (!this.object) return;
    this.remember();
    change(this.object);
    this.settle();
  }

  remember() {
    this.before = JSON.stringify(this.objects);
  }

  settle() {
    if (JSON.stringify(this.objects) !== this.before) {
      this.done.push({ objects: this.before, time: performance.now() });
      if (this.done.length > 200) this.done.shift();
      this.undone = [];
      this.changed();
    }
    this.describe();
    guarded(() => this.refresh())();
  }

  undo() {
    this.restore(this.done, this.undone);
  }

  redo() {
    this.restore(this.undone, this.done);
  }

  restore(from, to) {
    const step = from.pop();
    if (!step) return;
    to.push({ objects: JSON.stringify(this.objects), time: step.time });
    this.objects = JSON.parse(step.objects);
    this.select(Math.min(this.selected, this.objects.length - 1));
    this.changed();
    guarded(() => this.refresh())();
  }

  toggleKey() {
    this.edit((object) => {
      if (keysAt(object, this.frame).length) removeKeys(object, this.frame);
      else for (const change of CHANGES) setKey(object, change, this.frame, [this.state[change]].flat());
    });
  }

  remove() {
    this.edit((object) => toggleGone(object, this.frame, this.project.frames));
  }

  duplicate() {
    if (!this.object || !this.state?.box) return;
    this.remember();
    const [left, , right] = this.state.box;
    const { classes, instances } = this.object;
    const [x, y] = this.state.move;
    const copy = blank({ classes, instances, copied: true });
    setKey(copy, "move", this.frame, [Math.round(x + (0.6 * (right - left)) / this.project.pixel), y]);
    if (this.state.scale !== 1) setKey(copy, "scale", this.frame, [this.state.scale]);
    this.objects.push(copy);
    this.states.push({ ...this.state, move: copy.move[0].values });
    this.selected = this.objects.length - 1;
    this.settle();
  }

  forget() {
    if (!this.object) return;
    this.remember();
    this.objects.splice(this.selected, 1);
    this.selected = -1;
    this.settle();
  }

  select(index) {
    const chosen = this.objects[index];
    const kept = this.objects.map((object) => object === chosen || isEdited(object));
    this.states = this.states.filter((_, place) => kept[place] ?? true);
    this.objects = this.objects.filter((_, place) => kept[place]);
    this.selected = this.objects.indexOf(chosen);
    this.describe();
  }

  // --- gestures ----------------------------------------------------------------------------------------------------------

  down(place, event) {
    return guarded(() => this.choose(place, event))();
  }

  async choose(place, { shiftKey }) {
    const handle = shiftKey ? null : this.handleAt(place);
    if (handle) return this.grab(handle, place);
    const known = shiftKey ? -1 : this.objectAt(place);
    if (known >= 0) {
      this.select(known);
      return this.grab("move", place);
    }
    // The gesture goes on while the server looks for the object.
    const gesture = (this.gesture = { isDown: true, latest: null });
    const query = new URLSearchParams({ x: Math.floor(place.x), y: Math.floor(place.y) });
    const found = await (await ask(`api/projects/${this.project.id}/objects/${this.frame}?${query}`)).json();
    if (shiftKey && this.object) {
      this.edit((object) => {
        for (const kind of ["classes", "instances"]) object[kind] = [...new Set([...object[kind], ...found[kind]])];
      });
      return;
    }
    this.objects.push(blank(found));
    this.select(this.objects.length - 1);
    await this.refresh();
    if (gesture !== this.gesture || !(gesture.isDown || gesture.latest)) return;
    this.grab("move", place);
    if (gesture.latest) this.drag(gesture.latest);
    if (!gesture.isDown) this.up();
  }

  grab(kind, place) {
    if (!this.state?.foot) return;
    this.remember();
    this.grabbed = { kind, place, state: structuredClone(this.state) };
  }

  drag(place) {
    if (!this.grabbed && this.gesture?.isDown) this.gesture.latest = place;
    if (!this.grabbed || !this.object) return;
    const { kind, place: from, state } = this.grabbed;
    const { pixel } = this.project;
    const foot = placed({ x: state.foot[0], y: state.foot[1] }, state, pixel);
    const away = ({ x, y }) => ({ length: Math.max(1, Math.hypot(x - foot.x, y - foot.y)), angle: Math.atan2(y - foot.y, x - foot.x) });
    const round = (value, step) => Math.round(value / step) * step;
    let values;
    if (kind === "move") values = [state.move[0] + (place.x - from.x) / pixel, state.move[1] + (place.y - from.y) / pixel].map((v) => round(v, 0.5));
    else if (kind === "scale") values = [Math.min(20, Math.max(0.05, round((state.scale * away(place).length) / away(from).length, 0.01)))];
    else values = [round(state.rotate + ((away(place).angle - away(from).angle) * 180) / Math.PI, 0.5)];
    setKey(this.object, kind, this.frame, values);
    this.states[this.selected] = { ...this.state, [kind]: kind === "move" ? values : values[0] };
    this.describe();
    guarded(() => this.refresh())();
  }

  up() {
    if (this.gesture) this.gesture.isDown = false;
    if (!this.grabbed) return;
    this.gesture = null;
    this.grabbed = null;
    const isFirst = this.object && frames(this.object).length === 1 && JSON.stringify(this.objects) !== this.before;
    this.settle();
    if (isFirst) say("Changed in the whole clip. Change the object at another frame too, and it moves from one to the other.");
  }

  // Arrow-like changes from the keyboard.
  change(change, step) {
    if (!this.state) return;
    const value = change === "scale" ? Math.min(20, Math.max(0.05, this.state.scale * step)) : this.state[change] + step;
    this.edit((object) => setKey(object, change, this.frame, [Math.round(100 * value) / 100]));
  }

  frameOf(index) {
    const state = this.states[index];
    return state?.box && state.foot && !state.gone ? corners(state, this.project.pixel) : null;
  }

  objectAt(place) {
    const id = this.view.grid.at(Math.floor(place.x), Math.floor(place.y));
    const isOf = ({ classes, instances }) => classes.includes(id) || instances.some((one) => Math.floor(one / INSTANCES_OF_CLASS) === id);
    const isAt = (index) => this.objects[index] && isOf(this.objects[index]) && this.frameOf(index) && contains(this.frameOf(index), place);
    if (isAt(this.selected)) return this.selected;
    return this.objects.findLastIndex((_, index) => isAt(index));
  }

  handles() {
    const points = this.frameOf(this.selected);
    if (!points) return null;
    const [a, b] = points;
    const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
    const reach = KNOB / this.view.unit;
    const knob = { x: (a.x + b.x) / 2 + ((b.y - a.y) / length) * reach, y: (a.y + b.y) / 2 - ((b.x - a.x) / length) * reach };
    return { points, knob };
  }

  handleAt(place) {
    const found = this.handles();
    if (!found) return null;
    const isNear = ({ x, y }) => Math.hypot(x - place.x, y - place.y) * this.view.unit < REACH;
    if (isNear(found.knob)) return "rotate";
    return found.points.some(isNear) ? "scale" : null;
  }

  draw(context, unit) {
    const found = this.handles();
    if (!found) return;
    const { points, knob } = found;
    const line = (color, width) => {
      context.strokeStyle = color;
      context.lineWidth = width / unit;
      context.beginPath();
      points.forEach(({ x, y }) => context.lineTo(x, y));
      context.closePath();
      context.moveTo((points[0].x + points[1].x) / 2, (points[0].y + points[1].y) / 2);
      context.lineTo(knob.x, knob.y);
      context.stroke();
    };
    line("#0009", 4);
    line("#fff", 1.5);
    for (const { x, y } of [...points, knob]) {
      context.beginPath();
      context.arc(x, y, 5 / unit, 0, 2 * Math.PI);
      context.fillStyle = "#fff";
      context.fill();
      context.strokeStyle = "#0b62c4";
      context.lineWidth = 2 / unit;
      context.stroke();
    }
  }

  // --- panel and timeline ------------------------------------------------------------------------------------------------

  nameOf({ classes, instances, copied }) {
    const names = classes.map((id) => this.project.classes[id]?.name);
    names.push(...instances.map((one) => `${this.project.classes[Math.floor(one / INSTANCES_OF_CLASS)]?.name} ${(one % INSTANCES_OF_CLASS) + 1}`));
    return `${names.join(" + ")}${copied ? " (copy)" : ""}`;
  }

  describe() {
    if (!this.project) return;
    const { object, state } = this;
    $("chosen").textContent = object ? this.nameOf(object) : "Click an object with the Move tool.";
    for (const item of $("object").querySelectorAll("input, button")) item.disabled = !object;
    if (object && state) {
      $("x").value = Math.round(state.move[0]);
      $("y").value = Math.round(state.move[1]);
      $("scale").value = Math.round(100 * state.scale);
      $("angle").value = Math.round(10 * state.rotate) / 10;
      $("bend").value = Math.round(state.bend);
    }
    const keys = object ? keysAt(object, this.frame) : [];
    $("key").setAttribute("aria-pressed", keys.length > 0);
    $("hold").disabled = !keys.length;
    $("hold").setAttribute("aria-pressed", keys.length > 0 && keys.every((key) => key.hold));
    $("hide").textContent = object && isGone(object, this.frame) ? "Show" : "Hide";
    this.drawTrack();
    this.view.draw();
  }

  drawTrack() {
    const { frames: count, layers } = this.project;
    const share = (frame) => `${(100 * frame) / Math.max(1, count - 1)}%`;
    const mark = (kind, frame, title) => {
      const item = document.createElement("button");
      item.className = kind;
      item.style.left = share(frame);
      item.title = title;
      item.setAttribute("aria-label", title);
      item.onclick = () => this.opened(frame);
      return item;
    };
    const marks = layers.map((frame) => mark("layer", frame, `Painted from frame ${frame} on`));
    this.objects.forEach((object, index) => {
      const isChosen = index === this.selected;
      for (const [start, end] of isChosen ? object.gone : []) {
        const bar = document.createElement("i");
        bar.style.left = share(start);
        bar.style.width = share(Math.min(end, count - 1) - start);
        bar.title = "hidden";
        marks.push(bar);
      }
      for (const frame of frames(object)) {
        const isHeld = keysAt(object, frame).every((key) => key.hold);
        const item = mark(`key${isChosen ? " chosen" : ""}${isHeld ? " held" : ""}`, frame, `${this.nameOf(object)}: key at frame ${frame}`);
        item.onpointerdown = (event) => this.slide(event, item, index, frame);
        marks.push(item);
      }
    });
    $("track").replaceChildren(...marks);
  }

  // Drags a key to another moment.
  slide(event, item, index, from) {
    const { left, width } = $("track").getBoundingClientRect();
    const count = this.project.frames;
    let to = from;
    item.setPointerCapture(event.pointerId);
    item.onpointermove = ({ clientX }) => {
      to = Math.min(count - 1, Math.max(0, Math.round(((clientX - left) / width) * (count - 1))));
      item.style.left = `${(100 * to) / Math.max(1, count - 1)}%`;
    };
    item.onpointerup = () => {
      item.onpointermove = item.onpointerup = null;
      if (to === from) return; // a click
      item.onclick = null;
      this.select(index);
      this.edit((object) => retime(object, from, to));
    };
  }
}
