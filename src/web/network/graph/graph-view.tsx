import { type ReadonlySignal, useSignal } from '@preact/signals';
import type { RefObject } from 'preact';
import { useCallback, useEffect, useRef } from 'preact/hooks';
import { useFrames } from '../../ui/hooks.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { Handles, type Press } from './handles.js';
import { NetworkDrawing } from './network-drawing.js';
import { nodeSize } from './scene.js';

/** Part of the picture that a key moves it by, in pixels, and what one enlarges it by. */
const STEP = { pan: 60, zoom: 1.25 };
/** Pixels that a finger may slip in a press. */
const SLIP = 5;

/** The picture of a network: its nodes and links can be pressed, and moved. The list of nodes says the same in words. */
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

/** Between two nodes that are close together a finger means the link. */
function pressAt(pixel: Point, drawing: NetworkDrawing, press: Press): void {
  const hit = drawing.nodeAt(pixel, nodeSize(drawing.camera) / 2);
  const link = hit === undefined ? drawing.linkAt(pixel) : undefined;
  const node = hit ?? drawing.nodeAt(pixel);
  if (link !== undefined) press.onLink(link);
  else if (node !== undefined) press.onNode(node);
}

/** Moved on, the pointer takes a node along, or the whole picture. */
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

/** Calls `onMove` until the pointer is released. */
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
  /** Why there is none; empty while there is. */
  readonly problem: ReadonlySignal<string>;
}

/** Draws a session's network on a canvas for as long as the component is in the page. */
function useDrawing(session: NetworkSession): DrawingInPage {
  const canvas = useRef<HTMLCanvasElement>(null);
  const drawing = useSignal<NetworkDrawing | undefined>(undefined);
  const problem = useSignal('');
  /** Grows when the graphics card has lost the picture, as it does when a computer sleeps. */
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

/** Follows the size of the page and its colors, and notices when the picture is lost. Returns the way to stop it. */
function keepUpToDate(element: HTMLCanvasElement, drawing: NetworkDrawing, onLoss: () => void): () => void {
  const end = new AbortController();
  const { signal } = end;
  const observer = new ResizeObserver(() => drawing.resize(element.clientWidth, element.clientHeight));
  observer.observe(element);
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => drawing.readColors(), { signal });
  element.addEventListener('webglcontextlost', (event) => event.preventDefault(), { signal }); // else it is never restored
  element.addEventListener('webglcontextrestored', onLoss, { signal });
  return () => {
    drawing.close();
    observer.disconnect();
    end.abort();
  };
}
