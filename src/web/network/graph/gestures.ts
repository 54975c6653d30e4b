// Panning, zooming and node dragging. d3-zoom interprets mouse, wheel and touch input, and the camera stores the result.

import { pointers, select } from 'd3-selection';
import { type D3ZoomEvent, zoom, zoomTransform } from 'd3-zoom';
import { type Point, ZOOM_LIMITS } from './camera.js';
import type { GraphRenderer } from './graph-renderer.js';
import { nodeSize } from './scene.js';

/** Distance that the pointer must move before a click becomes a drag, in pixels. */
const DRAG_THRESHOLD_PX = 5;

type ZoomEvent = D3ZoomEvent<HTMLCanvasElement, unknown>;

/** Moves the camera in response to gestures on a canvas. A one-pointer drag that starts on a node moves that node. */
export class Gestures {
  private readonly behavior = zoom<HTMLCanvasElement, unknown>()
    .scaleExtent([ZOOM_LIMITS.min, ZOOM_LIMITS.max])
    .clickDistance(DRAG_THRESHOLD_PX)
    .touchable(true)
    .on('start', (event: ZoomEvent) => this.onStart(event))
    .on('zoom', (event: ZoomEvent) => this.onZoom(event))
    .on('end', () => {
      this.renderer.drop();
      this.syncWithCamera();
    });
  /** The current one-pointer gesture, and the node on which it started, if any. */
  private press: { readonly start: Point; readonly node: number | undefined; isDrag: boolean } | undefined;
  private readonly unsubscribe: () => void;

  constructor(
    private readonly canvas: HTMLCanvasElement,
    private readonly renderer: GraphRenderer,
  ) {
    // A double-click does not zoom, because its first click has already acted on a node or link.
    select(canvas).call(this.behavior).on('dblclick.zoom', null);
    this.unsubscribe = renderer.camera.version.subscribe(() => this.syncWithCamera());
  }

  /** Moves the graph by the given number of pixels. */
  pan(dx: number, dy: number): void {
    const { k } = this.renderer.camera.transform;
    this.behavior.translateBy(select(this.canvas), dx / k, dy / k);
  }

  /** Zooms around the center of the viewport. */
  zoom(factor: number): void {
    this.behavior.scaleBy(select(this.canvas), factor);
  }

  close(): void {
    this.unsubscribe();
    select(this.canvas).on('.zoom', null);
  }

  private onStart(event: ZoomEvent): void {
    const { renderer } = this;
    const start = this.findSinglePointer(event);
    this.press = start && { start, node: renderer.nodeAt(start, nodeSize(renderer.camera) / 2), isDrag: false };
  }

  private onZoom(event: ZoomEvent): void {
    const { camera } = this.renderer;
    // `syncWithCamera` also causes a zoom event. Ignore it, because the camera already has that transform.
    if (event.transform === camera.transform) return;
    const [pixel, press] = [this.findSinglePointer(event), this.press];
    if (pixel === undefined || press === undefined) {
      this.press = undefined;
      return camera.moveTo(event.transform);
    }
    press.isDrag ||= Math.hypot(pixel.x - press.start.x, pixel.y - press.start.y) > DRAG_THRESHOLD_PX;
    if (!press.isDrag) return;
    if (press.node === undefined || !this.renderer.canDrag) camera.moveTo(event.transform);
    else this.renderer.drag(press.node, camera.toLayoutPosition(pixel));
  }

  /** Returns the position of the mouse or of the only finger. Returns undefined for any other kind of input. */
  private findSinglePointer(event: ZoomEvent): Point | undefined {
    const source = event.sourceEvent as Event | null;
    if (!source || source.type === 'wheel') return undefined;
    const [first, second] = pointers(source, this.canvas);
    return first === undefined || second !== undefined ? undefined : { x: first[0], y: first[1] };
  }

  /** Updates the transform that d3-zoom stores, so that the next gesture starts from the displayed view. */
  private syncWithCamera(): void {
    const { transform } = this.renderer.camera;
    if (zoomTransform(this.canvas) !== transform) this.behavior.transform(select(this.canvas), transform);
  }
}
