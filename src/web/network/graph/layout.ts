// The main-thread side of the graph layout. A web worker computes target positions, and this module animates the nodes
// toward them.

import type { Point } from './camera.js';
import type { Graph } from './force-layout.js';
import type { LayoutRequest } from './layout-worker.js';

/** Source code of the layout worker, injected by scripts/build/page.mjs. */
declare const LAYOUT_WORKER: string;

/** Time constant of the exponential easing that moves nodes to their targets, in milliseconds. */
const GLIDE = 90;
/** Distance from the target at which the animation stops, in layout units. */
const TOLERANCE = 0.05;

/** The displayed node positions, which ease toward the targets that the layout worker computes. */
export class Layout {
  /** Interleaved x and y coordinates of the nodes, in index order. */
  places = new Float32Array(0);
  private goals = new Float32Array(0);
  private graph = '';
  private isGliding = false;
  /** Positions of the nodes that the user has dragged. */
  private readonly chosen = new Map<number, Point>();
  private readonly worker = new Worker(URL.createObjectURL(new Blob([LAYOUT_WORKER], { type: 'text/javascript' })));
  private readonly hasNoMotion = matchMedia('(prefers-reduced-motion: reduce)');

  constructor() {
    this.worker.addEventListener('message', ({ data }: MessageEvent<Float32Array<ArrayBuffer>>) => this.onPlaces(data));
  }

  placeOf(node: number): Point {
    return { x: this.places[2 * node] ?? 0, y: this.places[2 * node + 1] ?? 0 };
  }

  /** Sends a graph to the worker, unless the graph is unchanged. */
  set(graph: Graph): void {
    const key = `${graph.nodes.join()} ${graph.links.join()}`;
    if (key !== this.graph) this.ask({ graph });
    this.graph = key;
  }

  /** Pins a node at the given position. */
  place(node: number, { x, y }: Point): void {
    this.chosen.set(node, { x, y });
    for (const places of [this.places, this.goals]) places.set([x, y], 2 * node);
    this.isGliding = true;
    this.ask({ node, x, y });
  }

  /** Advances the animation by `elapsed` milliseconds. Returns false if the animation had already finished. */
  step(elapsed: number): boolean {
    if (!this.isGliding) return false;
    const { places, goals } = this;
    const share = this.hasNoMotion.matches ? 1 : 1 - Math.exp(-elapsed / GLIDE);
    let farthest = 0;
    for (let at = 0; at < places.length; at++) {
      const way = (goals[at] as number) - (places[at] as number);
      farthest = Math.max(farthest, Math.abs(way));
      places[at] = (places[at] as number) + way * share;
    }
    this.isGliding = farthest > TOLERANCE;
    return true;
  }

  close(): void {
    this.worker.terminate();
  }

  /** Stores new target positions from the worker. New nodes appear at their targets without animation. */
  private onPlaces(goals: Float32Array<ArrayBuffer>): void {
    const known = this.places;
    this.places = goals.slice();
    this.places.set(known.subarray(0, goals.length));
    this.goals = goals;
    // The worker may not have processed the latest drag yet.
    for (const [node, { x, y }] of this.chosen) goals.set([x, y], 2 * node);
    this.isGliding = true;
  }

  private ask(request: LayoutRequest): void {
    this.worker.postMessage(request);
  }
}
