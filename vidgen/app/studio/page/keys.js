// Objects that change over time. Their keys are those of `edits.json`: moves in pixels of the clip, factors, degrees clockwise.

export const NEUTRAL = { move: [0, 0], scale: [1], rotate: [0], bend: [0] };
export const CHANGES = Object.keys(NEUTRAL);

export function blank(found) {
  return { classes: [], instances: [], move: [], scale: [], rotate: [], bend: [], copied: false, gone: [], effect: null, ...found };
}

export const isEdited = (object) =>
  object.copied || Boolean(object.effect) || object.gone.length > 0 || CHANGES.some((change) => object[change].length > 0);

export function frames(object) {
  return [...new Set(CHANGES.flatMap((change) => object[change].map(({ frame }) => frame)))].sort((a, b) => a - b);
}

export const keysAt = (object, frame) => CHANGES.flatMap((change) => object[change].filter((key) => key.frame === frame));

export function setKey(object, change, frame, values) {
  const hold = object[change].find((key) => key.frame === frame)?.hold ?? false;
  const others = object[change].filter((key) => key.frame !== frame);
  object[change] = [...others, { frame, values, hold }].sort((a, b) => a.frame - b.frame);
}

export function removeKeys(object, frame) {
  for (const change of CHANGES) object[change] = object[change].filter((key) => key.frame !== frame);
}

// Another time for the keys of a frame; they replace those that are there.
export function retime(object, from, to) {
  if (from === to) return;
  for (const change of CHANGES) {
    const moved = object[change].find((key) => key.frame === from);
    if (!moved) continue;
    const others = object[change].filter((key) => key.frame !== from && key.frame !== to);
    object[change] = [...others, { ...moved, frame: to }].sort((a, b) => a.frame - b.frame);
  }
}

export const isGone = (object, frame) => object.gone.some(([start, end]) => start <= frame && frame < end);

// From a frame on, the object is gone, or there again, until the next such change.
export function toggleGone(object, frame, count) {
  const changes = new Map(object.gone.flatMap(([start, end]) => [[start, true], [end, false]]));
  changes.set(frame, !isGone(object, frame));
  object.gone = [];
  let start = null;
  for (const [place, isHidden] of [...changes].sort(([a], [b]) => a - b)) {
    if (isHidden) start ??= place;
    else if (start !== null) {
      object.gone.push([start, place]);
      start = null;
    }
  }
  if (start !== null && start < count) object.gone.push([start, count]);
}

// Where an object's point of the clip is drawn, in map pixels; `pixel` is the width of a pixel of the clip.
export function placed({ x, y }, { foot, move, scale, rotate }, pixel) {
  const angle = (rotate * Math.PI) / 180;
  const dx = scale * (x - foot[0]);
  const dy = scale * (y - foot[1]);
  return {
    x: foot[0] + Math.cos(angle) * dx - Math.sin(angle) * dy + move[0] * pixel,
    y: foot[1] + Math.sin(angle) * dx + Math.cos(angle) * dy + move[1] * pixel,
  };
}

export function corners(state, pixel) {
  const [left, top, right, bottom] = state.box;
  return [[left, top], [right, top], [right, bottom], [left, bottom]].map(([x, y]) => placed({ x, y }, state, pixel));
}

export function contains(points, { x, y }) {
  return points.every((a, place) => {
    const b = points[(place + 1) % points.length];
    return (b.x - a.x) * (y - a.y) - (b.y - a.y) * (x - a.x) >= 0;
  });
}
