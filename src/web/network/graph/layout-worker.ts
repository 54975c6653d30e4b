// Entry point of the web worker that computes the graph layout off the main thread.

import { ForceLayout, type LayoutGraph } from './force-layout.js';

/** A request to the layout worker, which either replaces the graph or pins a node. */
export type LayoutRequest =
  { readonly graph: LayoutGraph } | { readonly node: number; readonly x: number; readonly y: number };

/** Computation time between position updates to the main thread, in milliseconds. */
const TIME_SLICE_MS = 12;

/** The worker's global scope, which serves as its message port to the main thread. */
const mainThread = globalThis as unknown as Pick<Worker, 'postMessage' | 'addEventListener'>;
const layout = new ForceLayout();
let isRunning = false;

mainThread.addEventListener('message', ({ data }: MessageEvent<LayoutRequest>) => {
  if ('graph' in data) layout.set(data.graph);
  else layout.pin(data.node, data.x, data.y);
  if (isRunning) return;
  isRunning = true;
  run();
});

/** Runs the simulation in time slices until it settles. New requests are handled between slices. */
function run(): void {
  const end = performance.now() + TIME_SLICE_MS;
  while (!layout.isSettled && performance.now() < end) layout.tick();
  const { positions } = layout;
  mainThread.postMessage(positions, [positions.buffer]);
  isRunning = !layout.isSettled;
  if (isRunning) setTimeout(run);
}
