// Sends changes to a map and shows its latest image.

import { say } from "./ui.js";

export class Live {
  constructor({ project, grid, picture, options = {} }) {
    Object.assign(this, { project, grid, picture, options, number: 0, shown: 0 });
    this.open();
  }

  // A connection that breaks is made again; the server then gets the whole map.
  open() {
    const query = new URLSearchParams({ width: this.grid.width, height: this.grid.height, project: this.project });
    this.socket = new WebSocket(`${location.origin.replace("http", "ws")}/api/draw?${query}`);
    this.socket.binaryType = "arraybuffer";
    this.socket.onopen = () => this.configure({});
    this.socket.onmessage = ({ data }) => (typeof data === "string" ? say(JSON.parse(data).error, true) : this.receive(data));
    this.socket.onclose = ({ code }) => {
      if (code !== 1000 && code !== 1008) this.retry = setTimeout(() => this.open(), 1000);
    };
  }

  configure(options) {
    this.options = { ...this.options, ...options };
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(this.options));
    this.send();
  }

  send(box = this.grid.box) {
    if (!box || this.socket.readyState !== WebSocket.OPEN) return;
    const part = this.grid.seen(box);
    const message = new Uint8Array(16 + part.length);
    const head = new DataView(message.buffer);
    head.setUint32(0, ++this.number, true);
    [box.x0, box.y0, box.x1 - box.x0, box.y1 - box.y0].forEach((value, place) => head.setUint16(8 + 2 * place, value, true));
    message.set(part, 16);
    this.socket.send(message);
  }

  receive(data) {
    const number = new DataView(data).getUint32(0, true);
    if (number < this.shown) return;
    this.shown = this.picture.dataset.number = number;
    URL.revokeObjectURL(this.picture.src);
    this.picture.src = URL.createObjectURL(new Blob([data.slice(4)], { type: "image/jpeg" }));
    this.picture.hidden = false;
  }

  close() {
    clearTimeout(this.retry);
    this.socket.onmessage = this.socket.onclose = null;
    this.socket.close();
  }
}
