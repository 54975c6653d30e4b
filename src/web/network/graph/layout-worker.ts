// Entry point of the web worker that computes the graph layout off the main thread.

import { ForceLayout, type Graph } from './force-layout.js';

/** A request to the layout worker, which either replaces the graph or pins a node. */
export type LayoutRequest =
  | { readonly graph: Graph }
  | { readonly node: number; readonly x: number; readonly y: number };

/** Computation time between position updates to the main thread, in milliseconds. */
const PIECE = 12;

/** The worker's global scope, which serves as its message port to the main thread. */
const page = globalThis as unknown as Pick<Worker, 'postMessage' | 'addEventListener'>;
const layout = new ForceLayout();
let isRunning = false;

page.addEventListener('message', ({ data }: MessageEvent<LayoutRequest>) => {
  if ('graph' in data) layout.set(data.graph);
  else layout.place(data.node, data.x, data.y);
  if (isRunning) return;
  isRunning = true;
  run();
});

/** Runs the simulation in time slices until it settles. New requests are handled between slices. */
function run(): void {
  const end = performance.now() + PIECE;
  while (!layout.isResting && performance.now() < end) layout.tick();
  const { places } = layout;
  page.postMessage(places, [places.buffer]);
  isRunning = !layout.isResting;
  if (isRunning) setTimeout(run);
}
