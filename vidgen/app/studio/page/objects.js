// Tracked objects with keyframes: selected, moved, scaled and rotated on the canvas, in the panel and on the timeline.

import { Snapshots } from "./grid.js";
import { CHANGES, blank, contains, corners, frames, isEdited, isGone, keysAt, placed, removeKeys, retime, setKey, toggleGone } from "./keys.js";
import { isBackground } from "./palette.js";
import { ask } from "./server.js";
import { mark, position } from "./timeline.js";
import { $, guarded, make, say, swatch } from "./ui.js";
import { dot, outlined, stencil } from "./view.js";
import { announce, route, state as workspace, view } from "./workspace.js";

const KNOB = 26; // distance of the handle that rotates, in pixels of the screen
const INSTANCES_OF_CLASS = 1000;
const EFFECTS = ["blur", "pixelate"];

const classesOf = ({ classes, instances }) => [...classes, ...instances.map((one) => Math.floor(one / INSTANCES_OF_CLASS))];

export class Objects {
  // `locate()` asks where the objects are in the present frame, and answers with `show`; `changed()` follows every edit.
  constructor({ locate, changed }) {
    Object.assign(this, { locate, changed });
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
    $("hide").onclick = () => this.edit((object) => toggleGone(object, this.frame, this.project.frames));
    $("remove").onclick = () => (this.object.copied ? this.reset() : this.edit((object) => (object.gone = [[0, this.project.frames]])));
    for (const effect of EFFECTS) $(effect).onclick = () => this.edit((object) => (object.effect = object.effect === effect ? null : effect));
    $("copy").onclick = () => this.duplicate();
    $("reset").onclick = () => this.reset();
  }

  open(project) {
    Object.assign(this, { project, objects: project.edits, object: project.edits[0], states: new Map() });
    this.history = new Snapshots(() => this.objects, (objects) => {
      this.object = objects[this.objects.indexOf(this.object)];
      this.objects = objects;
      this.locate();
      this.changed();
    });
  }

  get frame() {
    return workspace.frame;
  }

  get state() {
    return this.states.get(this.object);
  }

  show(states) {
    if (!this.grabbed) this.states = states;
    this.describe();
  }

  // --- changes -----------------------------------------------------------------------------------------------------------

  edit(change) {
    if (!this.state) return;
    this.history.begin();
    change(this.object);
    this.settle();
  }

  settle() {
    const isChanged = this.history.commit();
    this.describe();
    this.locate();
    if (isChanged) this.changed();
    return isChanged;
  }

  toggleKey() {
    this.edit((object) => {
      if (keysAt(object, this.frame).length) removeKeys(object, this.frame);
      else for (const change of CHANGES) setKey(object, change, this.frame, [this.state[change]].flat());
    });
  }

  duplicate() {
    if (!this.state?.box) return;
    const { box: [left, , right], move: [x, y], scale } = this.state;
    this.edit(({ classes, instances }) => {
      const copy = blank({ classes, instances, copied: true });
      setKey(copy, "move", this.frame, [Math.round(x + (0.6 * (right - left)) / this.project.pixel), y]);
      if (scale !== 1) setKey(copy, "scale", this.frame, [scale]);
      this.objects.push((this.object = copy));
    });
  }

  // A copy goes away; an original stays selected.
  reset() {
    this.edit((object) => {
      const { classes, instances, copied } = object;
      Object.assign(object, blank({ classes, instances }));
      if (copied) this.select(null);
    });
  }

  add(found) {
    const object = blank(found);
    const isSame = (other) => !other.copied && ["classes", "instances"].every((kind) => object[kind].every((id) => other[kind].includes(id)));
    if (!this.objects.some(isSame)) this.objects.push(object);
    this.select(this.objects.find(isSame));
    return this.locate();
  }

  select(chosen) {
    this.object = chosen;
    this.cutout = null;
    this.objects = this.objects.filter((object) => object === chosen || isEdited(object));
    this.describe();
  }

  // --- gestures ----------------------------------------------------------------------------------------------------------

  down(place, event) {
    return guarded(() => this.choose(place, event))();
  }

  async choose(place, { shiftKey }) {
    const handle = shiftKey ? null : this.handleAt(place);
    if (handle) return this.grab(handle, place);
    const known = shiftKey ? null : this.objectAt(place);
    if (known) {
      this.select(known);
      return this.grab("move", place);
    }
    const id = view.grid.at(Math.floor(place.x), Math.floor(place.y));
    if (isBackground(id) || !this.project.classes[id]) return this.select(null);
    // The gesture goes on while the server looks for the object.
    const gesture = (this.gesture = { isDown: true, latest: null });
    const query = new URLSearchParams({ x: Math.floor(place.x), y: Math.floor(place.y) });
    const found = await (await ask(route(`objects/${this.frame}?${query}`))).json();
    if (shiftKey && this.object) {
      this.edit((object) => {
        for (const kind of ["classes", "instances"]) object[kind] = [...new Set([...object[kind], ...found[kind]])];
      });
      return;
    }
    await this.add(found);
    if (gesture !== this.gesture || !(gesture.isDown || gesture.latest)) return;
    this.grab("move", place);
    if (gesture.latest) this.drag(gesture.latest);
    if (!gesture.isDown) this.up();
  }

  grab(kind, place) {
    if (!this.frameOf(this.object)) return;
    this.history.begin();
    this.grabbed = { kind, place, state: structuredClone(this.state) };
  }

  // The object as the preview shows it. It follows the pointer until the next preview arrives.
  cutOut() {
    const [{ grid, photo }, classes, points] = [view, classesOf(this.object), corners(this.state, this.project.pixel)];
    const image = stencil(grid, [0, 0, 0, 255], (place, x, y) => classes.includes(grid.under[place]) && contains(points, { x, y }));
    Object.assign(image.getContext("2d"), { globalCompositeOperation: "source-in" }).drawImage(photo, 0, 0);
    return { image, state: this.state };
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
    this.cutout ??= this.cutOut();
    setKey(this.object, kind, this.frame, values);
    this.states.set(this.object, { ...this.state, [kind]: kind === "move" ? values : values[0] });
    this.describe();
  }

  up() {
    if (this.gesture) this.gesture.isDown = false;
    if (!this.grabbed) return;
    this.gesture = null;
    this.grabbed = null;
    if (this.settle() && frames(this.object).length === 1) say("Changed in the whole clip. Change it in another frame too to animate it.");
  }

  // A step from the keyboard.
  change(change, step) {
    if (!this.state) return;
    const value = change === "scale" ? Math.min(20, Math.max(0.05, this.state.scale * step)) : this.state[change] + step;
    this.states.set(this.object, { ...this.state, [change]: value });
    this.edit((object) => setKey(object, change, this.frame, [Math.round(100 * value) / 100]));
  }

  frameOf(object) {
    const state = this.states.get(object);
    return state?.box && state.foot && !state.gone ? corners(state, this.project.pixel) : null;
  }

  objectAt(place) {
    const id = view.grid.at(Math.floor(place.x), Math.floor(place.y));
    const isAround = (object) => this.frameOf(object) && contains(this.frameOf(object), place);
    const shown = [...this.objects, this.object].findLast((object) => isAround(object) && classesOf(object).includes(id));
    return shown ?? (isBackground(id) && isAround(this.object) ? this.object : null);
  }

  handles() {
    const points = this.frameOf(this.object);
    if (!points) return null;
    const [a, b] = points;
    const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
    const reach = KNOB / view.unit;
    const knob = { x: (a.x + b.x) / 2 + ((b.y - a.y) / length) * reach, y: (a.y + b.y) / 2 - ((b.x - a.x) / length) * reach };
    return { points, knob };
  }

  handleAt(place) {
    const found = this.handles();
    if (!found) return null;
    const isNear = (point) => view.isNear(point, place);
    if (isNear(found.knob)) return "rotate";
    return found.points.some(isNear) ? "scale" : null;
  }

  draw(context, unit) {
    const found = this.handles();
    if (!found) return;
    const { points, knob } = found;
    if (this.cutout) {
      const matrix = ({ foot: [x, y], move: [dx, dy], scale, rotate }, { pixel } = this.project) =>
        new DOMMatrix().translate(x + dx * pixel, y + dy * pixel).rotate(rotate).scale(scale).translate(-x, -y);
      context.save();
      context.setTransform(context.getTransform().multiply(matrix(this.state)).multiply(matrix(this.cutout.state).inverse()));
      context.drawImage(this.cutout.image, 0, 0);
      context.restore();
    }
    const [a, b] = points;
    outlined(context, unit, [...points, a], [{ x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 }, knob]);
    for (const point of [...points, knob]) dot(context, unit, point);
  }

  // --- panel and timeline ------------------------------------------------------------------------------------------------

  nameOf({ classes, instances, copied }) {
    const names = classes.map((id) => this.project.classes[id]?.name);
    names.push(...instances.map((one) => `${this.project.classes[Math.floor(one / INSTANCES_OF_CLASS)]?.name} ${(one % INSTANCES_OF_CLASS) + 1}`));
    return `${names.join(" + ")}${copied ? " (copy)" : ""}`;
  }

  describe() {
    const { object, state } = this;
    const entries = this.objects.map((one) => {
      const color = swatch(this.project.classes[classesOf(one)[0]]?.color ?? []);
      const note = make("small", {}, isGone(one, this.frame) ? "removed" : (one.effect ?? ""));
      return make("button", { ariaPressed: one === object, onclick: () => this.select(one) }, color, this.nameOf(one), note);
    });
    $("objects").replaceChildren(...(entries.length ? entries : [make("p", {}, "Click a tracked object in the frame.")]));
    $("object").disabled = !state;
    if (object && state) {
      $("x").value = Math.round(state.move[0]);
      $("y").value = Math.round(state.move[1]);
      $("scale").value = Math.round(100 * state.scale);
      $("angle").value = Math.round(10 * state.rotate) / 10;
      $("bend").value = Math.round(state.bend);
    }
    for (const effect of EFFECTS) $(effect).ariaPressed = object?.effect === effect;
    const keys = object ? keysAt(object, this.frame) : [];
    $("key").setAttribute("aria-pressed", keys.length > 0);
    $("hold").disabled = !keys.length;
    $("hold").setAttribute("aria-pressed", keys.length > 0 && keys.every((key) => key.hold));
    $("hide").textContent = object && isGone(object, this.frame) ? "Show" : "Hide";
    announce("updated");
    view.draw();
  }

  marks() {
    const last = this.project.frames - 1;
    const bar = ([start, end]) => make("i", { title: "Removed", style: { left: position(start), width: position(Math.min(end, last) - start) } });
    const key = (object, frame) => {
      const item = mark("key", frame, `${this.nameOf(object)}: keyframe at ${frame}`);
      item.classList.toggle("chosen", object === this.object);
      item.classList.toggle("held", keysAt(object, frame).every(({ hold }) => hold));
      item.onpointerdown = (event) => this.slide(event, item, object, frame);
      return item;
    };
    return [...(this.object?.gone ?? []).map(bar), ...this.objects.flatMap((object) => frames(object).map((frame) => key(object, frame)))];
  }

  // Drags a keyframe to another time.
  slide(event, item, object, from) {
    const { left, width } = $("marks").getBoundingClientRect();
    const count = this.project.frames;
    let to = from;
    item.setPointerCapture(event.pointerId);
    item.onpointermove = ({ clientX }) => {
      to = Math.min(count - 1, Math.max(0, Math.round(((clientX - left) / width) * (count - 1))));
      item.style.left = position(to);
    };
    item.onpointerup = () => {
      item.onpointermove = item.onpointerup = null;
      if (to === from) return; // a click
      item.onclick = null;
      this.select(object);
      this.edit(() => retime(object, from, to));
    };
  }
}
