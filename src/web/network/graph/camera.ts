// Panning and zooming for the network graph. Positions are in layout units, and screen coordinates are in CSS pixels.

import { signal } from '@preact/signals';
import { LINK_LENGTH } from './force-layout.js';

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Margin to leave on each side when zooming to fit the whole network, as a fraction of the viewport size. */
const MARGIN_FRACTION = 0.09;
/** Zoom limits, in pixels per layout unit. */
const ZOOM_LIMITS = { min: 0.02, max: 12 };

/** The visible region of the network graph. Converts between layout coordinates and CSS pixels. */
export class Camera {
  /** Incremented whenever the camera changes. */
  readonly version = signal(0);
  private center: Point = { x: 0, y: 0 };
  private scale = 1;
  private size = { width: 1, height: 1 };
  /** Estimated distance between adjacent nodes, in layout units. */
  private spacing = LINK_LENGTH;
  /** Whether the camera automatically fits the whole network. Cleared when the user pans or zooms. */
  private isAutoFit = true;
  /** The node positions from the latest call to `fit`. */
  private positions: readonly Point[] = [];

  resize(width: number, height: number): void {
    this.size = { width, height };
    this.version.value++;
  }

  toPixels({ x, y }: Point): Point {
    const { center, scale, size } = this;
    return { x: (x - center.x) * scale + size.width / 2, y: (y - center.y) * scale + size.height / 2 };
  }

  /** Reports whether a layout position is inside the viewport. */
  isInViewport(position: Point): boolean {
    const { x, y } = this.toPixels(position);
    return x >= 0 && x <= this.size.width && y >= 0 && y <= this.size.height;
  }

  toLayoutPosition({ x, y }: Point): Point {
    const { center, scale, size } = this;
    return { x: (x - size.width / 2) / scale + center.x, y: (y - size.height / 2) / scale + center.y };
  }

  /** Estimated distance between adjacent nodes, in pixels. */
  get spacingPixels(): number {
    return this.spacing * this.scale;
  }

  /** Transform from layout coordinates to WebGL clip space, as [scaleX, scaleY, offsetX, offsetY]. */
  get matrix(): readonly [number, number, number, number] {
    const { center, scale, size } = this;
    const [x, y] = [(2 * scale) / size.width, (-2 * scale) / size.height];
    return [x, y, -center.x * x, -center.y * y];
  }

  /** Moves the graph by the given number of pixels. */
  pan(dx: number, dy: number): void {
    this.center = { x: this.center.x - dx / this.scale, y: this.center.y - dy / this.scale };
    this.onMoved();
  }

  /** Zooms by `factor` while keeping the point under the pixel `around` fixed. */
  zoom(factor: number, around: Point = { x: this.size.width / 2, y: this.size.height / 2 }): void {
    const position = this.toLayoutPosition(around);
    this.scale = Math.min(ZOOM_LIMITS.max, Math.max(ZOOM_LIMITS.min, this.scale * factor));
    const moved = this.toLayoutPosition(around);
    this.center = { x: this.center.x + position.x - moved.x, y: this.center.y + position.y - moved.y };
    this.onMoved();
  }

  /** Fits the whole network into the viewport and re-enables automatic fitting. */
  reset(): void {
    this.isAutoFit = true;
    this.fit(this.positions);
  }

  /** Updates the node spacing and, unless the user has panned or zoomed, fits all positions into the viewport. */
  fit(positions: readonly Point[]): void {
    this.positions = positions;
    let [left, right, top, bottom] = [Infinity, -Infinity, Infinity, -Infinity];
    for (const { x, y } of positions) {
      [left, right] = [Math.min(left, x), Math.max(right, x)];
      [top, bottom] = [Math.min(top, y), Math.max(bottom, y)];
    }
    if (left > right) return;
    this.spacing = Math.min(
      LINK_LENGTH,
      Math.sqrt(((right - left + LINK_LENGTH) * (bottom - top + LINK_LENGTH)) / positions.length),
    );
    if (!this.isAutoFit) return;
    const { width, height } = this.size;
    this.center = { x: (left + right) / 2, y: (top + bottom) / 2 };
    const usableFraction = 1 - 2 * MARGIN_FRACTION;
    this.scale = Math.min(
      ZOOM_LIMITS.max,
      (width * usableFraction) / Math.max(right - left, 40),
      (height * usableFraction) / Math.max(bottom - top, 40),
    );
    this.version.value++;
  }

  private onMoved(): void {
    this.isAutoFit = false;
    this.version.value++;
  }
}
