// The viewport of the network graph. Positions are in layout units, and screen coordinates are in CSS pixels.

import { signal } from '@preact/signals';
import { ZoomTransform } from 'd3-zoom';
import { LINK_LENGTH } from './force-layout.js';

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Margin to leave on each side when zooming to fit the whole network, as a fraction of the viewport size. */
const MARGIN_FRACTION = 0.09;
/** Minimum margin, in pixels. It leaves room for the labels of the outer nodes and for the zoom buttons. */
const MIN_MARGIN_PX = 36;
/** Zoom limits, in pixels per layout unit. */
export const ZOOM_LIMITS = { min: 0.02, max: 12 };

/** The visible region of the network graph. Converts between layout coordinates and CSS pixels. */
export class Camera {
  /** Incremented whenever the camera changes. */
  readonly version = signal(0);
  /** Transform from layout coordinates to pixels. */
  transform = new ZoomTransform(1, 0, 0);
  size = { width: 1, height: 1 };
  /** Estimated distance between adjacent nodes, in layout units. */
  private spacing = LINK_LENGTH;
  /** The situations in which the camera fits the whole network into the viewport. */
  private autoFit: 'always' | 'if-node-outside' | 'never' = 'always';
  /** The node positions from the latest call to `fit`. */
  private positions: readonly Point[] = [];

  /** Changes the size of the viewport and keeps its center in place. */
  resize(width: number, height: number): void {
    const { k, x, y } = this.transform;
    const [dx, dy] = [(width - this.size.width) / 2, (height - this.size.height) / 2];
    this.size = { width, height };
    this.setTransform(new ZoomTransform(k, x + dx, y + dy));
  }

  toPixels({ x, y }: Point): Point {
    return { x: this.transform.applyX(x), y: this.transform.applyY(y) };
  }

  /** Reports whether a layout position is inside the viewport. */
  isInViewport(position: Point): boolean {
    const { x, y } = this.toPixels(position);
    return x >= 0 && x <= this.size.width && y >= 0 && y <= this.size.height;
  }

  toLayoutPosition({ x, y }: Point): Point {
    return { x: this.transform.invertX(x), y: this.transform.invertY(y) };
  }

  /** Estimated distance between adjacent nodes, in pixels. */
  get spacingPixels(): number {
    return this.spacing * this.transform.k;
  }

  /** Transform from layout coordinates to WebGL clip space, as [scaleX, scaleY, offsetX, offsetY]. */
  get matrix(): readonly [number, number, number, number] {
    const { k, x, y } = this.transform;
    const { width, height } = this.size;
    return [(2 * k) / width, (-2 * k) / height, (2 * x) / width - 1, 1 - (2 * y) / height];
  }

  /** Applies a transform that the user chose by panning or zooming, and disables automatic fitting. */
  moveTo(transform: ZoomTransform): void {
    this.autoFit = 'never';
    this.setTransform(transform);
  }

  /** Suspends automatic fitting for as long as all nodes are inside the viewport. */
  hold(): void {
    if (this.autoFit === 'always') this.autoFit = 'if-node-outside';
  }

  /** Fits the whole network into the viewport and re-enables automatic fitting. */
  reset(): void {
    this.autoFit = 'always';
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
    if (this.autoFit === 'never') return;
    if (this.autoFit === 'if-node-outside' && positions.every((position) => this.isInViewport(position))) return;
    const { width, height } = this.size;
    const usable = (length: number) => Math.max(1, length - 2 * Math.max(MIN_MARGIN_PX, length * MARGIN_FRACTION));
    const k = Math.min(
      ZOOM_LIMITS.max,
      usable(width) / Math.max(right - left, 40),
      usable(height) / Math.max(bottom - top, 40),
    );
    this.setTransform(new ZoomTransform(k, (width - k * (left + right)) / 2, (height - k * (top + bottom)) / 2));
  }

  private setTransform(transform: ZoomTransform): void {
    this.transform = transform;
    this.version.value++;
  }
}
