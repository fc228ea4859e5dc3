// Sends the frames of the camera to the model, one at a time, and shows their pictures.

const MOST_WIDTH = 640;

export class Camera {
  constructor({ project, video, picture, options, ended }) {
    Object.assign(this, { project, video, picture, options, ended });
    this.isClosed = false;
  }

  async open() {
    if (!navigator.mediaDevices) throw new Error("Browsers allow the camera only on https or localhost.");
    this.stream = await navigator.mediaDevices.getUserMedia({ video: { width: MOST_WIDTH }, audio: false });
    if (this.isClosed) return this.close();
    this.video.srcObject = this.stream;
    await this.video.play();
    const factor = Math.min(1, MOST_WIDTH / this.video.videoWidth);
    this.canvas = new OffscreenCanvas(Math.round(this.video.videoWidth * factor), Math.round(this.video.videoHeight * factor));
    this.socket = new WebSocket(`${location.origin.replace("http", "ws")}/api/camera?${new URLSearchParams({ project: this.project })}`);
    this.socket.onopen = () => this.send();
    this.socket.onmessage = ({ data }) => (typeof data === "string" ? this.ended(JSON.parse(data).error) : this.receive(data));
    this.socket.onclose = () => this.ended("The camera lost its connection to the studio.");
  }

  async send() {
    this.canvas.getContext("2d").drawImage(this.video, 0, 0, this.canvas.width, this.canvas.height);
    const frame = await this.canvas.convertToBlob({ type: "image/jpeg", quality: 0.9 });
    if (this.isClosed) return;
    this.socket.send(JSON.stringify(this.options()));
    this.socket.send(frame);
  }

  receive(picture) {
    URL.revokeObjectURL(this.picture.src);
    this.picture.src = URL.createObjectURL(new Blob([picture], { type: "image/jpeg" }));
    this.picture.hidden = false;
    this.send();
  }

  close() {
    this.isClosed = true;
    this.stream?.getTracks().forEach((track) => track.stop());
    if (!this.socket) return;
    this.socket.onmessage = this.socket.onclose = null;
    this.socket.close();
  }
}
