// The interactive network graph. This component owns the canvas and handles pointer and keyboard input. `GraphRenderer`
// draws the frames.

import { type ReadonlySignal, useSignal } from '@preact/signals';
import type { RefObject } from 'preact';
import { useCallback, useEffect, useRef } from 'preact/hooks';
import { useAnimationFrame } from '../../ui/hooks.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { type GraphClickHandlers, GraphOverlay } from './graph-overlay.js';
import { GraphRenderer } from './graph-renderer.js';
import { nodeSize } from './scene.js';

/** Pan distance in pixels and zoom factor for one key press. */
const KEY_STEP = { pan: 60, zoom: 1.25 };
/** Distance that the pointer must move before a click becomes a drag, in pixels. */
const DRAG_THRESHOLD_PX = 5;

/**
 * Displays the network graph, with clickable nodes and links, draggable nodes, panning and zooming. The node list
 * provides the same information as text.
 */
export function GraphView({
  session,
  handlers,
}: {
  readonly session: NetworkSession;
  readonly handlers: GraphClickHandlers;
}) {
  const { canvas, renderer, problem } = useRenderer(session);
  const isDragging = useRef(false);
  return (
    <div class="graph">
      <canvas
        ref={canvas}
        tabIndex={0}
        role="img"
        aria-label="Network graph. Use the arrow keys to pan, and plus and minus to zoom. The node list shows the same information as text."
        onKeyDown={(event) => renderer.value !== undefined && onKey(event, renderer.value)}
        onWheel={(event) => {
          event.preventDefault();
          renderer.value?.camera.zoom(Math.exp(-event.deltaY / 400), pixelOf(event));
        }}
        onPointerDown={(event) => renderer.value !== undefined && onPointerDown(event, renderer.value, isDragging)}
        onClick={(event) => {
          if (!isDragging.current && event.detail < 2 && renderer.value !== undefined)
            dispatchClick(pixelOf(event), renderer.value, handlers);
        }}
      />
      {problem.value !== '' && <p role="alert">{problem.value}</p>}
      {renderer.value !== undefined && <GraphOverlay renderer={renderer.value} session={session} handlers={handlers} />}
    </div>
  );
}

function onKey(event: KeyboardEvent, { camera }: GraphRenderer): void {
  const moves: Readonly<Record<string, () => void>> = {
    ArrowLeft: () => camera.pan(KEY_STEP.pan, 0),
    ArrowRight: () => camera.pan(-KEY_STEP.pan, 0),
    ArrowUp: () => camera.pan(0, KEY_STEP.pan),
    ArrowDown: () => camera.pan(0, -KEY_STEP.pan),
    '+': () => camera.zoom(KEY_STEP.zoom),
    '-': () => camera.zoom(1 / KEY_STEP.zoom),
    '0': () => camera.reset(),
  };
  const move = moves[event.key];
  if (move === undefined) return;
  event.preventDefault();
  move();
}

/**
 * Dispatches a click to a node or a link. A direct hit on a node takes priority, then a nearby link, then a nearby
 * node. This order keeps short links selectable on touch screens.
 */
function dispatchClick(pixel: Point, renderer: GraphRenderer, handlers: GraphClickHandlers): void {
  const hit = renderer.nodeAt(pixel, nodeSize(renderer.camera) / 2);
  const link = hit === undefined ? renderer.linkAt(pixel) : undefined;
  const node = hit ?? renderer.nodeAt(pixel);
  if (link !== undefined) handlers.onLink(link);
  else if (node !== undefined) handlers.onNode(node);
}

/** Starts a drag that moves the node under the pointer, or pans the graph if there is no node. */
function onPointerDown(event: PointerEvent, renderer: GraphRenderer, isDragging: RefObject<boolean>): void {
  isDragging.current = false;
  const [begin, node] = [pixelOf(event), renderer.nodeAt(pixelOf(event))];
  capturePointer(event, (move) => {
    const pixel = pixelOf(move);
    isDragging.current ||= Math.hypot(pixel.x - begin.x, pixel.y - begin.y) > DRAG_THRESHOLD_PX;
    if (!isDragging.current) return;
    if (node === undefined) renderer.camera.pan(move.movementX, move.movementY);
    else renderer.layout.pin(node, renderer.camera.toLayoutPosition(pixel));
  });
}

/** Captures the pointer and calls `onMove` until the pointer is released. */
function capturePointer(event: PointerEvent, onMove: (event: PointerEvent) => void): void {
  const element = event.currentTarget as HTMLCanvasElement;
  element.setPointerCapture(event.pointerId);
  const end = new AbortController();
  element.addEventListener('pointermove', onMove, { signal: end.signal });
  for (const name of ['pointerup', 'pointercancel'] as const)
    element.addEventListener(name, () => end.abort(), { signal: end.signal });
}

function pixelOf({ offsetX, offsetY }: MouseEvent): Point {
  return { x: offsetX, y: offsetY };
}

interface RendererState {
  readonly canvas: RefObject<HTMLCanvasElement | null>;
  readonly renderer: ReadonlySignal<GraphRenderer | undefined>;
  /** Error message if rendering failed, or an empty string. */
  readonly problem: ReadonlySignal<string>;
}

/** Renders the session's network on a canvas while the component is mounted. */
function useRenderer(session: NetworkSession): RendererState {
  const canvas = useRef<HTMLCanvasElement>(null);
  const renderer = useSignal<GraphRenderer | undefined>(undefined);
  const problem = useSignal('');
  /** Incremented when a lost WebGL context is restored, for example after the computer wakes from sleep. */
  const contextRestores = useSignal(0);
  const attempt = useCallback(
    (act: () => void) => {
      try {
        act();
      } catch (error) {
        renderer.value = undefined;
        problem.value = (error as Error).message;
      }
    },
    [renderer, problem],
  );
  useEffect(() => {
    attempt(() => (renderer.value = new GraphRenderer(canvas.current as HTMLCanvasElement, session)));
    return (
      renderer.value &&
      observeCanvas(canvas.current as HTMLCanvasElement, renderer.value, () => contextRestores.value++)
    );
  }, [session, attempt, renderer, contextRestores, contextRestores.value]);
  useAnimationFrame(useCallback((elapsed) => attempt(() => renderer.value?.draw(elapsed)), [attempt, renderer]));
  return { canvas, renderer, problem };
}

/**
 * Keeps the renderer in sync with the canvas size and the color scheme, and calls `onRestored` when a lost WebGL
 * context is restored. Returns a cleanup function that also closes the renderer.
 */
function observeCanvas(element: HTMLCanvasElement, renderer: GraphRenderer, onRestored: () => void): () => void {
  const end = new AbortController();
  const { signal } = end;
  const observer = new ResizeObserver(() => renderer.resize(element.clientWidth, element.clientHeight));
  observer.observe(element);
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => renderer.readColors(), { signal });
  // The browser restores a lost context only if the default action is prevented.
  element.addEventListener('webglcontextlost', (event) => event.preventDefault(), { signal });
  element.addEventListener('webglcontextrestored', onRestored, { signal });
  return () => {
    renderer.close();
    observer.disconnect();
    end.abort();
  };
}
