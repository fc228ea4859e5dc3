// A thing in a photo's preview follows the pointer, and swings back as a damped pendulum when it is let go.

import { read } from "./server.js";
import { play, seek } from "./timeline.js";
import { guarded, make } from "./ui.js";
import { route, state, view } from "./workspace.js";

const DECAY_PERIODS = 0.9; // in which its swing falls to about a third
const AT_REST = 0.05; // of the farthest pull
const probe = new OffscreenCanvas(1, 1).getContext("2d");
let current = null;

const onGrid = ([x, y]) => ({ x: x * view.grid.width, y: y * view.grid.height });

// The index of the frontmost thing at a place, or -1.
export function thingAt(things, place) {
  return things.findLastIndex(({ outline }) => {
    const path = new Path2D();
    for (const { x, y } of outline.map(onGrid)) path.lineTo(x, y);
    return probe.isPointInPath(path, place.x, place.y);
  });
}

export class Pull {
  constructor(things, index, start) {
    Object.assign(this, { thing: things[index], start, amount: 0, isHeld: true, reel: state.reel });
    this.wasPlaying = state.isPlaying || Boolean(current?.wasPlaying);
    current = this;
    guarded(() => this.run(index).finally(() => this.end()))();
  }

  get isShown() {
    return current === this && state.reel === this.reel;
  }

  // The amount runs from -1 to 1, and resists toward both ends.
  drag({ x, y }) {
    const way = onGrid(this.thing.way);
    this.amount = Math.tanh(((x - this.start.x) * way.x + (y - this.start.y) * way.y) / (way.x ** 2 + way.y ** 2));
  }

  release() {
    this.isHeld = false;
  }

  async run(index) {
    await play(false);
    const sources = await read(route(`loop/things/${index}?time=${state.time / this.reel.frames}`));
    const poses = sources.map((src) => make("img", { src }));
    await Promise.all(poses.map((pose) => pose.decode()));
    let releasedAt = performance.now();
    while (this.isShown) {
      if (this.isHeld) releasedAt = performance.now();
      const periods = (performance.now() - releasedAt) / 1000 / this.thing.period_s;
      const swing = this.amount * Math.exp(-periods / DECAY_PERIODS);
      if (!this.isHeld && Math.abs(swing) < AT_REST) return;
      const share = (1 + swing * Math.cos(2 * Math.PI * periods)) / 2;
      Object.assign(view, { photo: poses[Math.round(share * (poses.length - 1))], original: null });
      view.draw();
      await new Promise(requestAnimationFrame);
    }
  }

  end() {
    if (current !== this) return;
    current = null;
    return this.wasPlaying ? play(true) : seek(state.time);
  }
}
