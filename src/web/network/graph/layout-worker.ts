import { ForceLayout, type Graph } from './force-layout.js';

/** What the page asks of the worker that lays out its network. */
export type LayoutRequest =
  | { readonly graph: Graph }
  | { readonly node: number; readonly x: number; readonly y: number };

/** ms of calculation between two answers. */
const PIECE = 12;

/** The global object of a worker is its port to the page. */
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

/** Goes on until the layout rests, in pieces between which requests are read. */
function run(): void {
  const end = performance.now() + PIECE;
  while (!layout.isResting && performance.now() < end) layout.tick();
  const { places } = layout;
  page.postMessage(places, [places.buffer]);
  isRunning = !layout.isResting;
  if (isRunning) setTimeout(run);
}
