// The HTML overlay on the graph canvas. It displays node labels and makes nodes and links accessible to keyboards and
// screen readers.

import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { useFrames, useSampled } from '../../ui/hooks.js';
import { linkEnds } from '../model/changes.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { distanceToLine, Memory, type NetworkDrawing } from './network-drawing.js';
import { nodeSize } from './scene.js';

/**
 * Minimum node spacing for labeling all nodes, in pixels. Below this, only selected and highlighted nodes are labeled.
 */
const ROOM = 38;
/**
 * Maximum number of links for which the overlay creates buttons. In larger networks, keyboard users select links in the
 * panels.
 */
const MOST_LINKS = 100;

interface HandlesProps {
  readonly drawing: NetworkDrawing;
  readonly session: NetworkSession;
  readonly press: Press;
}

/**
 * Renders node labels, plus buttons for nodes and links that keyboards and screen readers can use. Tab focuses the
 * first button, and the arrow keys move between buttons. Pointer events pass through to the canvas.
 */
export function Handles(props: HandlesProps) {
  const { drawing, session } = props;
  const { model } = session;
  const group = useRef<HTMLDivElement>(null);
  const memory = useRef(new Memory());
  void model.version.value;
  useSampled(drawing.camera.version, 100);
  useFrames(() => {
    if (!memory.current.differs(drawing.camera.version.value, drawing.steps)) return;
    for (const handle of (group.current?.children ?? []) as Iterable<HTMLElement>)
      handle.style.transform = placeOf(drawing, handle.dataset['at'] as string);
  });
  const nodes = named(drawing, session);
  const links = nodes.length === 0 || model.shownShape.links.size > MOST_LINKS ? [] : [...model.shownShape.links];
  const sides = findSides(drawing, nodes, links, (node) => model.nodes.nameOf(node));
  return (
    <div
      class="handles"
      role="group"
      aria-label="Nodes and links"
      ref={group}
      style={{ '--size': `${nodeSize(drawing.camera)}px` }}
    >
      {nodes.map((node) => (
        <Handle key={node} {...props} at={`${node}`} isFirst={node === nodes[0]}>
          <span class={sides.get(node) ?? 'unseen'}>{model.nodes.nameOf(node)}</span>
          {session.shownRumor?.isHeldBy(node) === true && <span class="unseen">has the rumor</span>}
        </Handle>
      ))}
      {links.map((link) => (
        <Handle key={link} {...props} at={link}>
          <span class="unseen">Link between {model.nodes.namesOf(linkEnds(link)).join(' and ')}</span>
        </Handle>
      ))}
    </div>
  );
}

interface HandleProps extends HandlesProps {
  /** A node index or a link key. */
  readonly at: string;
  readonly isFirst?: boolean;
  readonly children: ComponentChildren;
}

function Handle({ drawing, press, at, isFirst = false, children }: HandleProps) {
  const act = (): void => (at.includes(' ') ? press.onLink(at) : press.onNode(Number(at)));
  return (
    <button
      type="button"
      data-at={at}
      style={{ transform: placeOf(drawing, at) }}
      tabIndex={isFirst ? 0 : -1}
      onClick={act}
      onKeyDown={onKeyDown}
    >
      {children}
    </button>
  );
}

function onKeyDown(event: KeyboardEvent): void {
  const steps: Readonly<Record<string, 'nextElementSibling' | 'previousElementSibling'>> = {
    ArrowRight: 'nextElementSibling',
    ArrowDown: 'nextElementSibling',
    ArrowLeft: 'previousElementSibling',
    ArrowUp: 'previousElementSibling',
  };
  const step = steps[event.key];
  if (step === undefined) return;
  event.preventDefault();
  ((event.currentTarget as HTMLElement)[step] as HTMLElement | null)?.focus();
}

/** Returns the nodes that should be labeled in the graph. */
function named(drawing: NetworkDrawing, { model, selection }: NetworkSession): readonly number[] {
  const { marked, node: selected } = selection;
  const isRoomy = drawing.steps > 0 && drawing.camera.room >= ROOM;
  return model.shownShape.states.flatMap((state, node) =>
    state !== 'removed' &&
    (node === selected.value ||
      marked.value.nodes.has(node) ||
      (isRoomy && drawing.camera.isShown(drawing.layout.placeOf(node))))
      ? [node]
      : [],
  );
}

function placeOf(drawing: NetworkDrawing, at: string): string {
  const [a, b = a] = at.split(' ').map((node) => drawing.pixelOf(Number(node))) as [Point, Point?];
  return `translate(${((a.x + b.x) / 2).toFixed(1)}px, ${((a.y + b.y) / 2).toFixed(1)}px)`;
}

/** A rectangle given by its center and size, in pixels. */
interface Area extends Point {
  readonly width: number;
  readonly height: number;
}

/** Possible label positions relative to a node, in order of preference. */
const SIDES = { below: [0, 1], above: [0, -1], right: [1, 0], left: [-1, 0] } as const;
/** Estimated character width and height of a label, in pixels. */
const NAME = { character: 7, height: 15 };

/**
 * Chooses for each label the side that overlaps no node or other label and crosses the fewest links. Nodes without a
 * free side are omitted from the result.
 */
function findSides(
  drawing: NetworkDrawing,
  nodes: readonly number[],
  links: readonly string[],
  nameOf: (node: number) => string,
): ReadonlyMap<number, keyof typeof SIDES> {
  const size = nodeSize(drawing.camera);
  const taken: Area[] = nodes.map((node) => ({ ...drawing.pixelOf(node), width: size, height: size }));
  const lines = links.map((link) => linkEnds(link).map((node) => drawing.pixelOf(node)) as [Point, Point]);
  const sides = new Map<number, keyof typeof SIDES>();
  for (const node of nodes) {
    const { x, y } = drawing.pixelOf(node);
    const [width, height] = [nameOf(node).length * NAME.character, NAME.height];
    const free = Object.entries(SIDES).flatMap(([side, [right, down]]) => {
      const area = { x: x + (right * (size + width + 4)) / 2, y: y + (down * (size + height + 4)) / 2, width, height };
      return taken.some((other) => overlap(area, other))
        ? []
        : { side, area, crossed: lines.filter((line) => crosses(line, area)).length };
    });
    const [best] = free.sort((a, b) => a.crossed - b.crossed);
    if (best === undefined) continue;
    taken.push(best.area);
    sides.set(node, best.side as keyof typeof SIDES);
  }
  return sides;
}

/**
 * Reports whether a line segment crosses the ellipse inscribed in `area`. Scaling the x axis turns the ellipse into a
 * circle.
 */
function crosses([a, b]: readonly [Point, Point], area: Area): boolean {
  const squeeze = ({ x, y }: Point): Point => ({ x: (x * area.height) / area.width, y });
  return distanceToLine(squeeze(area), squeeze(a), squeeze(b)) < area.height / 2;
}

function overlap(a: Area, b: Area): boolean {
  return Math.abs(a.x - b.x) < (a.width + b.width) / 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2;
}

/** Callbacks for clicks on the nodes and links of the graph. */
export interface Press {
  onNode(node: number): void;
  /** Called with the key of the clicked link. */
  onLink(link: string): void;
}
