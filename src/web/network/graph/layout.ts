// The main-thread side of the graph layout. A web worker computes target positions, and this module animates the nodes
// toward them.

import type { Point } from './camera.js';
import type { LayoutGraph } from './force-layout.js';
import type { LayoutRequest } from './layout-worker.js';

/** Source code of the layout worker, injected by scripts/build/page.mjs. */
declare const LAYOUT_WORKER: string;

/** Time constant of the exponential easing that moves nodes to their targets, in milliseconds. */
const EASING_TIME_MS = 90;
/** Distance from the target at which the animation stops, in layout units. */
const TOLERANCE = 0.05;

/** The displayed node positions, which ease toward the targets that the layout worker computes. */
export class AnimatedLayout {
  /** Interleaved x and y coordinates of the nodes, in index order. */
  positions = new Float32Array(0);
  private targets = new Float32Array(0);
  private graphKey = '';
  private isAnimating = false;
  /** Positions of the nodes that the user has dragged. */
  private readonly pinned = new Map<number, Point>();
  private readonly worker = new Worker(URL.createObjectURL(new Blob([LAYOUT_WORKER], { type: 'text/javascript' })));
  private readonly reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

  constructor() {
    this.worker.addEventListener('message', ({ data }: MessageEvent<Float32Array<ArrayBuffer>>) =>
      this.onPositions(data),
    );
  }

  positionOf(node: number): Point {
    return { x: this.positions[2 * node] ?? 0, y: this.positions[2 * node + 1] ?? 0 };
  }

  /** Sends a graph to the worker, unless the graph is unchanged. */
  set(graph: LayoutGraph): void {
    const key = `${graph.nodes.join()} ${graph.links.join()}`;
    if (key !== this.graphKey) this.send({ graph });
    this.graphKey = key;
  }

  /** Moves the nodes to fixed positions, which replace the worker's layout. */
  place(positions: Float32Array<ArrayBuffer>): void {
    this.onPositions(positions);
  }

  /** Pins a node at the given position. */
  pin(node: number, { x, y }: Point): void {
    this.pinned.set(node, { x, y });
    for (const positions of [this.positions, this.targets]) positions.set([x, y], 2 * node);
    this.isAnimating = true;
    if (this.graphKey !== '') this.send({ node, x, y });
  }

  /** Advances the animation by `elapsed` milliseconds. Returns false if the animation had already finished. */
  step(elapsed: number): boolean {
    if (!this.isAnimating) return false;
    const { positions, targets } = this;
    const fraction = this.reducedMotion.matches ? 1 : 1 - Math.exp(-elapsed / EASING_TIME_MS);
    let farthest = 0;
    for (let at = 0; at < positions.length; at++) {
      const remaining = (targets[at] as number) - (positions[at] as number);
      farthest = Math.max(farthest, Math.abs(remaining));
      positions[at] = (positions[at] as number) + remaining * fraction;
    }
    this.isAnimating = farthest > TOLERANCE;
    return true;
  }

  close(): void {
    this.worker.terminate();
  }

  /** Stores new target positions from the worker. New nodes appear at their targets without animation. */
  private onPositions(targets: Float32Array<ArrayBuffer>): void {
    const known = this.positions;
    this.positions = targets.slice();
    this.positions.set(known.subarray(0, targets.length));
    this.targets = targets;
    // The worker may not have processed the latest drag yet, and its positions would pull a dragged node back.
    for (const [node, { x, y }] of this.pinned) targets.set([x, y], 2 * node);
    this.isAnimating = true;
  }

  private send(request: LayoutRequest): void {
    this.worker.postMessage(request);
  }
}
