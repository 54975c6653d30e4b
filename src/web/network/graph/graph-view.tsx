// The interactive network graph. This component owns the canvas and handles clicks, hovering and keyboard input.
// `Gestures` handles panning and zooming, and `GraphRenderer` draws the frames.

import { type ReadonlySignal, useSignal } from '@preact/signals';
import { Maximize, Minus, Plus, Waypoints } from 'lucide-preact';
import type { RefObject } from 'preact';
import { useCallback, useEffect, useRef } from 'preact/hooks';
import { EmptyState, ErrorState, LoadingState } from '../../ui/components.js';
import { IconButton } from '../../ui/controls.js';
import { useAnimationFrame } from '../../ui/hooks.js';
import { asSentence } from '../../ui/text.js';
import { parseLinkKey } from '../model/changes.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { Gestures } from './gestures.js';
import { type GraphClickHandlers, GraphOverlay } from './graph-overlay.js';
import { GraphRenderer } from './graph-renderer.js';
import { MemberMarks } from './member-marks.js';
import { RangeCircle } from './range-circle.js';
import { nodeSize } from './scene.js';

/** Pan distance in pixels and zoom factor for one press of a key or button. */
const STEP = { pan: 60, zoom: 1.25 };

interface GraphViewProps {
  readonly session: NetworkSession;
  readonly handlers: GraphClickHandlers;
}

/**
 * Displays the network graph, with clickable nodes and links, draggable nodes, panning and zooming. The node list
 * provides the same information as text.
 */
export function GraphView({ session, handlers }: GraphViewProps) {
  const { canvas, renderer, gestures, problem } = useRenderer(session);
  const hovered = useSignal<Point | undefined>(undefined);
  const moves: Readonly<Record<string, () => void>> = {
    ArrowLeft: () => gestures.current?.pan(STEP.pan, 0),
    ArrowRight: () => gestures.current?.pan(-STEP.pan, 0),
    ArrowUp: () => gestures.current?.pan(0, STEP.pan),
    ArrowDown: () => gestures.current?.pan(0, -STEP.pan),
    '+': () => gestures.current?.zoom(STEP.zoom),
    '-': () => gestures.current?.zoom(1 / STEP.zoom),
    '0': () => renderer.value?.camera.reset(),
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const move = moves[event.key];
    if (move === undefined || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    move();
  };
  const onClick = (event: MouseEvent): void => {
    const target = event.detail < 2 && renderer.value ? findTarget(pixelOf(event), renderer.value) : undefined;
    if (typeof target === 'string') handlers.onLink(target);
    else if (target !== undefined) handlers.onNode(target);
  };
  return (
    <div class="graph">
      <canvas
        ref={canvas}
        tabIndex={0}
        role="img"
        aria-label="Network graph. Use the arrow keys to pan, and plus and minus to zoom. The node list shows the same information as text."
        onKeyDown={onKeyDown}
        onClick={onClick}
        onPointerMove={(event) => (hovered.value = event.buttons === 0 ? pixelOf(event) : undefined)}
        onPointerLeave={() => (hovered.value = undefined)}
      />
      {renderer.value !== undefined && (
        <>
          {session.model.radioRange !== undefined && <RangeCircle renderer={renderer.value} session={session} />}
          <GraphOverlay renderer={renderer.value} session={session} handlers={handlers} />
          {session.cluster.isEnabled && <MemberMarks renderer={renderer.value} session={session} />}
          <Tooltip renderer={renderer.value} session={session} handlers={handlers} pixel={hovered} />
          <div class="zoom segmented" role="group" aria-label="Zoom">
            {ZOOM_BUTTONS.map(({ key, label, Icon }) => (
              <IconButton key={key} label={label} icon={Icon} onClick={() => moves[key]?.()} />
            ))}
          </div>
        </>
      )}
      <GraphPlaceholder session={session} problem={problem.value} hasDrawn={renderer.value?.hasDrawn.value === true} />
    </div>
  );
}

/** The zoom buttons, each with the key that has the same effect. */
const ZOOM_BUTTONS = [
  { key: '-', label: 'Zoom out', Icon: Minus },
  { key: '+', label: 'Zoom in', Icon: Plus },
  { key: '0', label: 'Zoom to fit', Icon: Maximize },
] as const;

interface GraphPlaceholderProps {
  readonly session: NetworkSession;
  readonly problem: string;
  readonly hasDrawn: boolean;
}

/** Explains why the canvas is blank. Renders nothing while the graph is visible. */
function GraphPlaceholder({ session, problem, hasDrawn }: GraphPlaceholderProps) {
  if (problem !== '')
    return (
      <ErrorState title="Cannot draw the network">{asSentence(problem)} The panels under Tools still work.</ErrorState>
    );
  if (session.model.displayedTopology.states.every((state) => state === 'removed'))
    return (
      <EmptyState icon={Waypoints} title="This network is empty">
        {session.model.canChange ? 'Add nodes in the Nodes panel under Tools.' : 'It has no nodes at this time.'}
      </EmptyState>
    );
  return hasDrawn ? null : <LoadingState>Drawing the network…</LoadingState>;
}

interface TooltipProps extends GraphViewProps {
  readonly renderer: GraphRenderer;
  /** Position of the pointer, or undefined if the pointer is not hovering over the graph. */
  readonly pixel: ReadonlySignal<Point | undefined>;
}

/** Names the node or link under the pointer and describes the effect of a click. */
function Tooltip({ renderer, session: { model }, handlers, pixel: { value: pixel } }: TooltipProps) {
  if (pixel === undefined) return null;
  void model.version.value;
  const target = findTarget(pixel, renderer);
  if (target === undefined) return null;
  const isLink = typeof target === 'string';
  return (
    <div class="tooltip" aria-hidden="true" style={{ '--x': `${pixel.x}px`, '--y': `${pixel.y}px` }}>
      <b>{model.nodes.namesOf(isLink ? parseLinkKey(target) : [target]).join(' – ')}</b>
      {isLink ? handlers.describeLinkClick(target) : handlers.describeNodeClick(target)}
    </div>
  );
}

/**
 * Returns the index of the node or the key of the link at a pixel. A direct hit on a node takes priority, then a nearby
 * link, then a nearby node. This order keeps short links selectable on touch screens.
 */
function findTarget(pixel: Point, renderer: GraphRenderer): number | string | undefined {
  return renderer.nodeAt(pixel, nodeSize(renderer.camera) / 2) ?? renderer.linkAt(pixel) ?? renderer.nodeAt(pixel);
}

function pixelOf({ offsetX, offsetY }: MouseEvent): Point {
  return { x: offsetX, y: offsetY };
}

interface RendererState {
  readonly canvas: RefObject<HTMLCanvasElement | null>;
  readonly renderer: ReadonlySignal<GraphRenderer | undefined>;
  readonly gestures: RefObject<Gestures | undefined>;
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
  const gestures = useRef<Gestures | undefined>(undefined);
  useEffect(() => {
    gestures.current = renderer.value && new Gestures(canvas.current as HTMLCanvasElement, renderer.value);
    return () => gestures.current?.close();
  }, [renderer.value]);
  return { canvas, renderer, gestures, problem };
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
