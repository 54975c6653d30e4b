import { signal } from '@preact/signals';
import { DISTANCE } from './force-layout.js';

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Part of the screen that stays free around a network. */
const MARGIN = 0.09;
/** Pixels per unit of place. */
const ZOOM = { least: 0.02, most: 12 };

/** Which part of the network is on the screen. Places are in the units of the layout, pixels those of the page. */
export class Camera {
  /** Grows with each change. */
  readonly version = signal(0);
  private center: Point = { x: 0, y: 0 };
  private scale = 1;
  private size = { width: 1, height: 1 };
  /** Units between a node and the nearest others. */
  private spacing = DISTANCE;
  /** Until the user moves it, the whole network is shown. */
  private isFitted = true;

  resize(width: number, height: number): void {
    this.size = { width, height };
    this.version.value++;
  }

  toPixels({ x, y }: Point): Point {
    const { center, scale, size } = this;
    return { x: (x - center.x) * scale + size.width / 2, y: (y - center.y) * scale + size.height / 2 };
  }

  /** Whether a place is on the screen. */
  isShown(place: Point): boolean {
    const { x, y } = this.toPixels(place);
    return x >= 0 && x <= this.size.width && y >= 0 && y <= this.size.height;
  }

  toPlace({ x, y }: Point): Point {
    const { center, scale, size } = this;
    return { x: (x - size.width / 2) / scale + center.x, y: (y - size.height / 2) / scale + center.y };
  }

  /** Pixels between a node and the nearest others, about. */
  get room(): number {
    return this.spacing * this.scale;
  }

  /** From places to WebGL's square from −1 to 1: factors, then offsets. */
  get matrix(): readonly [number, number, number, number] {
    const { center, scale, size } = this;
    const [x, y] = [(2 * scale) / size.width, (-2 * scale) / size.height];
    return [x, y, -center.x * x, -center.y * y];
  }

  /** Moves by pixels. */
  pan(dx: number, dy: number): void {
    this.center = { x: this.center.x - dx / this.scale, y: this.center.y - dy / this.scale };
    this.onMoved();
  }

  /** Enlarges around a pixel that stays where it is. */
  zoom(factor: number, around: Point = { x: this.size.width / 2, y: this.size.height / 2 }): void {
    const place = this.toPlace(around);
    this.scale = Math.min(ZOOM.most, Math.max(ZOOM.least, this.scale * factor));
    const moved = this.toPlace(around);
    this.center = { x: this.center.x + place.x - moved.x, y: this.center.y + place.y - moved.y };
    this.onMoved();
  }

  /** Shows everything again, and keeps doing so. */
  reset(): void {
    this.isFitted = true;
    this.version.value++;
  }

  /** Takes the places of all nodes, and shows them unless the user has moved the picture. */
  fit(places: readonly Point[]): void {
    let [left, right, top, bottom] = [Infinity, -Infinity, Infinity, -Infinity];
    for (const { x, y } of places) {
      [left, right] = [Math.min(left, x), Math.max(right, x)];
      [top, bottom] = [Math.min(top, y), Math.max(bottom, y)];
    }
    if (left > right) return;
    this.spacing = Math.min(
      DISTANCE,
      Math.sqrt(((right - left + DISTANCE) * (bottom - top + DISTANCE)) / places.length),
    );
    if (!this.isFitted) return;
    const { width, height } = this.size;
    this.center = { x: (left + right) / 2, y: (top + bottom) / 2 };
    const room = 1 - 2 * MARGIN;
    this.scale = Math.min(
      ZOOM.most,
      (width * room) / Math.max(right - left, 40),
      (height * room) / Math.max(bottom - top, 40),
    );
    this.version.value++;
  }

  private onMoved(): void {
    this.isFitted = false;
    this.version.value++;
  }
}
