import type { Point } from './camera.js';
import type { Graph } from './force-layout.js';
import type { LayoutRequest } from './layout-worker.js';

/** Put in by scripts/build/page.mjs: the program of the worker. */
declare const LAYOUT_WORKER: string;

/** ms in which a node comes most of the way to its new place. */
const GLIDE = 90;
/** Units by which a place may be wrong. */
const TOLERANCE = 0.05;

/** Places of nodes. A worker finds them; here the nodes glide to where it wants them. */
export class Layout {
  /** x and y of each node by number. */
  places = new Float32Array(0);
  private goals = new Float32Array(0);
  private graph = '';
  private isGliding = false;
  /** Places that the user chose. */
  private readonly chosen = new Map<number, Point>();
  private readonly worker = new Worker(URL.createObjectURL(new Blob([LAYOUT_WORKER], { type: 'text/javascript' })));
  private readonly hasNoMotion = matchMedia('(prefers-reduced-motion: reduce)');

  constructor() {
    this.worker.addEventListener('message', ({ data }: MessageEvent<Float32Array<ArrayBuffer>>) => this.onPlaces(data));
  }

  placeOf(node: number): Point {
    return { x: this.places[2 * node] ?? 0, y: this.places[2 * node + 1] ?? 0 };
  }

  /** Takes other nodes or links. The same ones again change nothing. */
  set(graph: Graph): void {
    const key = `${graph.nodes.join()} ${graph.links.join()}`;
    if (key !== this.graph) this.ask({ graph });
    this.graph = key;
  }

  /** Puts a node somewhere, for good. */
  place(node: number, { x, y }: Point): void {
    this.chosen.set(node, { x, y });
    for (const places of [this.places, this.goals]) places.set([x, y], 2 * node);
    this.isGliding = true;
    this.ask({ node, x, y });
  }

  /** Lets ms pass. Returns whether anything has moved. */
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

  /** New nodes appear where they belong. */
  private onPlaces(goals: Float32Array<ArrayBuffer>): void {
    const known = this.places;
    this.places = goals.slice();
    this.places.set(known.subarray(0, goals.length));
    this.goals = goals;
    for (const [node, { x, y }] of this.chosen) goals.set([x, y], 2 * node); // the worker may not know it yet
    this.isGliding = true;
  }

  private ask(request: LayoutRequest): void {
    this.worker.postMessage(request);
  }
}
