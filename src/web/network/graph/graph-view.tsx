// The interactive network graph. This component owns the canvas and handles pointer and keyboard input. `GraphRenderer`
// draws the frames.

import { type ReadonlySignal, useSignal } from '@preact/signals';
import type { RefObject } from 'preact';
import { useCallback, useEffect, useRef } from 'preact/hooks';
import { useFrames } from '../../ui/hooks.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { Handles, type Press } from './handles.js';
import { NetworkDrawing } from './network-drawing.js';
import { nodeSize } from './scene.js';

/** Pan distance in pixels and zoom factor for one key press. */
const STEP = { pan: 60, zoom: 1.25 };
/** Distance that the pointer must move before a click becomes a drag, in pixels. */
const SLIP = 5;

/**
 * Displays the network graph, with clickable nodes and links, draggable nodes, panning and zooming. The node list
 * provides the same information as text.
 */
export function GraphView({ session, press }: { readonly session: NetworkSession; readonly press: Press }) {
  const { canvas, drawing, problem } = useDrawing(session);
  const isMoved = useRef(false);
  return (
    <div class="graph">
      <canvas
        ref={canvas}
        tabIndex={0}
        role="img"
        aria-label="Network graph. Use the arrow keys to pan, and plus and minus to zoom. The node list shows the same information as text."
        onKeyDown={(event) => drawing.value !== undefined && onKey(event, drawing.value)}
        onWheel={(event) => {
          event.preventDefault();
          drawing.value?.camera.zoom(Math.exp(-event.deltaY / 400), pixelOf(event));
        }}
        onPointerDown={(event) => drawing.value !== undefined && onPointerDown(event, drawing.value, isMoved)}
        onClick={(event) => {
          if (!isMoved.current && event.detail < 2 && drawing.value !== undefined)
            pressAt(pixelOf(event), drawing.value, press);
        }}
      />
      {problem.value !== '' && <p role="alert">{problem.value}</p>}
      {drawing.value !== undefined && <Handles drawing={drawing.value} session={session} press={press} />}
    </div>
  );
}

function onKey(event: KeyboardEvent, { camera }: NetworkDrawing): void {
  const moves: Readonly<Record<string, () => void>> = {
    ArrowLeft: () => camera.pan(STEP.pan, 0),
    ArrowRight: () => camera.pan(-STEP.pan, 0),
    ArrowUp: () => camera.pan(0, STEP.pan),
    ArrowDown: () => camera.pan(0, -STEP.pan),
    '+': () => camera.zoom(STEP.zoom),
    '-': () => camera.zoom(1 / STEP.zoom),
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
function pressAt(pixel: Point, drawing: NetworkDrawing, press: Press): void {
  const hit = drawing.nodeAt(pixel, nodeSize(drawing.camera) / 2);
  const link = hit === undefined ? drawing.linkAt(pixel) : undefined;
  const node = hit ?? drawing.nodeAt(pixel);
  if (link !== undefined) press.onLink(link);
  else if (node !== undefined) press.onNode(node);
}

/** Starts a drag that moves the node under the pointer, or pans the graph if there is no node. */
function onPointerDown(event: PointerEvent, drawing: NetworkDrawing, isMoved: RefObject<boolean>): void {
  isMoved.current = false;
  const [begin, node] = [pixelOf(event), drawing.nodeAt(pixelOf(event))];
  followPointer(event, (move) => {
    const pixel = pixelOf(move);
    isMoved.current ||= Math.hypot(pixel.x - begin.x, pixel.y - begin.y) > SLIP;
    if (!isMoved.current) return;
    if (node === undefined) drawing.camera.pan(move.movementX, move.movementY);
    else drawing.layout.place(node, drawing.camera.toPlace(pixel));
  });
}

/** Captures the pointer and calls `onMove` until the pointer is released. */
function followPointer(event: PointerEvent, onMove: (event: PointerEvent) => void): void {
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

interface DrawingInPage {
  readonly canvas: RefObject<HTMLCanvasElement | null>;
  readonly drawing: ReadonlySignal<NetworkDrawing | undefined>;
  /** Error message if rendering failed, or an empty string. */
  readonly problem: ReadonlySignal<string>;
}

/** Renders the session's network on a canvas while the component is mounted. */
function useDrawing(session: NetworkSession): DrawingInPage {
  const canvas = useRef<HTMLCanvasElement>(null);
  const drawing = useSignal<NetworkDrawing | undefined>(undefined);
  const problem = useSignal('');
  /** Incremented when a lost WebGL context is restored, for example after the computer wakes from sleep. */
  const losses = useSignal(0);
  const attempt = useCallback(
    (act: () => void) => {
      try {
        act();
      } catch (error) {
        drawing.value = undefined;
        problem.value = (error as Error).message;
      }
    },
    [drawing, problem],
  );
  useEffect(() => {
    attempt(() => (drawing.value = new NetworkDrawing(canvas.current as HTMLCanvasElement, session)));
    return drawing.value && keepUpToDate(canvas.current as HTMLCanvasElement, drawing.value, () => losses.value++);
  }, [session, attempt, drawing, losses, losses.value]);
  useFrames(useCallback((elapsed) => attempt(() => drawing.value?.draw(elapsed)), [attempt, drawing]));
  return { canvas, drawing, problem };
}

/**
 * Keeps the renderer in sync with the canvas size and the color scheme, and calls `onRestored` when a lost WebGL
 * context is restored. Returns a cleanup function that also closes the renderer.
 */
function keepUpToDate(element: HTMLCanvasElement, drawing: NetworkDrawing, onLoss: () => void): () => void {
  const end = new AbortController();
  const { signal } = end;
  const observer = new ResizeObserver(() => drawing.resize(element.clientWidth, element.clientHeight));
  observer.observe(element);
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => drawing.readColors(), { signal });
  // The browser restores a lost context only if the default action is prevented.
  element.addEventListener('webglcontextlost', (event) => event.preventDefault(), { signal });
  element.addEventListener('webglcontextrestored', onLoss, { signal });
  return () => {
    drawing.close();
    observer.disconnect();
    end.abort();
  };
}
