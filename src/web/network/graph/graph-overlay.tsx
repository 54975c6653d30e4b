// The HTML overlay on the graph canvas. It displays node labels and makes nodes and links accessible to keyboards and
// screen readers.

import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { useAnimationFrame, useSampled } from '../../ui/hooks.js';
import { shortenName } from '../../ui/text.js';
import { findCutLinks } from '../connectivity.js';
import { parseLinkKey } from '../model/changes.js';
import type { NetworkSession } from '../session.js';
import type { Point } from './camera.js';
import { ChangeDetector, distanceToLine, type GraphRenderer } from './graph-renderer.js';
import { nodeSize } from './scene.js';

/** Minimum node spacing for labeling all nodes, in pixels. */
const MIN_LABEL_SPACING_PX = 38;
/** Maximum size of a network whose nodes are labeled at any spacing. Every lesson fits. */
const MAX_ALWAYS_LABELED_NODES = 30;
/**
 * Maximum number of links for which the overlay creates buttons. In larger networks, keyboard users select links in the
 * panels.
 */
const MAX_FOCUSABLE_LINKS = 100;

interface GraphOverlayProps {
  readonly renderer: GraphRenderer;
  readonly session: NetworkSession;
  readonly handlers: GraphClickHandlers;
}

/**
 * Renders node labels, plus buttons for nodes and links that keyboards and screen readers can use. Tab focuses the
 * first button, and the arrow keys move between buttons. Pointer events pass through to the canvas.
 */
export function GraphOverlay(props: GraphOverlayProps) {
  const { renderer, session } = props;
  const { model } = session;
  const group = useRef<HTMLDivElement>(null);
  const changeDetector = useRef(new ChangeDetector());
  void model.version.value;
  useSampled(renderer.camera.version, 100);
  useAnimationFrame(() => {
    if (!changeDetector.current.hasChanged(renderer.camera.version.value, renderer.layoutVersion)) return;
    for (const handle of (group.current?.children ?? []) as Iterable<HTMLElement>)
      handle.style.transform = transformFor(renderer, handle.dataset['at'] as string);
  });
  const nodes = findLabeledNodes(renderer, session);
  const links =
    nodes.length === 0 || model.displayedTopology.links.size > MAX_FOCUSABLE_LINKS
      ? []
      : [...model.displayedTopology.links];
  const cut = links.length === 0 ? undefined : findCutLinks(model.nodes, model.displayedTopology);
  const { seedNodes } = session.cluster;
  const { rumor: compared, isOriginal } = session.textComparison.value ?? {};
  const isAltered = (node: number): boolean =>
    isOriginal?.get(node) === false &&
    compared === session.displayedRumor &&
    compared?.isStoredAt(node, model.now) === true;
  const labelOf = (node: number): string =>
    `${shortenName(model.nodes.nameOf(node))}${seedNodes.includes(node) ? ' (seed)' : ''}${isAltered(node) ? ' (altered)' : ''}`;
  const mentioned = nodes.filter((node) => session.mentionedWords.value.includes(model.nodes.nameOf(node)));
  const facesOutward = model.isSelfOrganizing || compared !== undefined;
  const sides = chooseLabelSides(renderer, nodes, mentioned, facesOutward ? undefined : links, labelOf);
  return (
    <div
      class="handles"
      role="group"
      aria-label="Nodes and links"
      ref={group}
      style={{ '--size': `${nodeSize(renderer.camera)}px` }}
    >
      {nodes.map((node) => (
        <OverlayButton key={node} {...props} at={`${node}`} isFirst={node === nodes[0]}>
          <span class={sides.get(node) ?? 'visually-hidden'}>{labelOf(node)}</span>
          {session.displayedRumor?.isStoredAt(node, model.now) === true && (
            <span class="visually-hidden">has the rumor</span>
          )}
        </OverlayButton>
      ))}
      {links.map((link) => (
        <OverlayButton key={link} {...props} at={link}>
          <span class="visually-hidden">
            Link between {model.nodes.namesOf(model.nodes.sortByName(parseLinkKey(link))).join(' and ')}
            {cut?.has(link) === true && ' (cut)'}
          </span>
        </OverlayButton>
      ))}
    </div>
  );
}

interface OverlayButtonProps extends GraphOverlayProps {
  /** A node index or a link key. */
  readonly at: string;
  readonly isFirst?: boolean;
  readonly children: ComponentChildren;
}

function OverlayButton({ renderer, handlers, at, isFirst = false, children }: OverlayButtonProps) {
  const act = (): void => (at.includes(' ') ? handlers.onLink(at) : handlers.onNode(Number(at)));
  return (
    <button
      type="button"
      data-at={at}
      style={{ transform: transformFor(renderer, at) }}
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
function findLabeledNodes(
  renderer: GraphRenderer,
  { model, selection, highlights }: NetworkSession,
): readonly number[] {
  const { node: selected } = selection;
  const isSmall = model.nodes.size <= MAX_ALWAYS_LABELED_NODES;
  const hasSpace = renderer.layoutVersion > 0 && (isSmall || renderer.camera.spacingPixels >= MIN_LABEL_SPACING_PX);
  return model.displayedTopology.states.flatMap((state, node) =>
    state !== 'removed' &&
    (node === selected.value ||
      (highlights.nodes.size <= MAX_ALWAYS_LABELED_NODES && highlights.nodes.has(node)) ||
      (hasSpace && renderer.camera.isInViewport(renderer.layout.positionOf(node))))
      ? [node]
      : [],
  );
}

function transformFor(renderer: GraphRenderer, at: string): string {
  const [a, b = a] = at.split(' ').map((node) => renderer.pixelOf(Number(node))) as [Point, Point?];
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
const LABEL_SIZE_PX = { character: 7, height: 15 };
/** Size of the bottom right corner of the graph that the zoom buttons cover on a touch screen, in pixels. */
const ZOOM_PX = { width: 144, height: 56 };

/**
 * Chooses on which side of its node each label is drawn. A label must not overlap nodes or other labels, and should
 * cross as few links as possible. Nodes with no room for a label are omitted from the result.
 *
 * @param mentioned The nodes whose labels are placed first, and on top of other nodes if there is no room.
 * @param links The links to avoid. If undefined, labels face outward, so that they stay in place while links or
 *   labels change.
 */
function chooseLabelSides(
  renderer: GraphRenderer,
  nodes: readonly number[],
  mentioned: readonly number[],
  links: readonly string[] | undefined,
  nameOf: (node: number) => string,
): ReadonlyMap<number, keyof typeof SIDES> {
  const { camera } = renderer;
  const size = nodeSize(camera);
  const taken: Area[] = nodes.map((node) => ({ ...renderer.pixelOf(node), width: size, height: size }));
  const zoom = { x: camera.size.width, y: camera.size.height, width: 2 * ZOOM_PX.width, height: 2 * ZOOM_PX.height };
  const lines = links?.map((link) => parseLinkKey(link).map((node) => renderer.pixelOf(node)) as [Point, Point]);
  const sides = new Map<number, keyof typeof SIDES>();
  for (const node of new Set([...mentioned, ...nodes])) {
    const position = renderer.layout.positionOf(node);
    const { x, y } = renderer.pixelOf(node);
    const [width, height] = [nameOf(node).length * LABEL_SIZE_PX.character, LABEL_SIZE_PX.height];
    const free = Object.entries(SIDES).flatMap(([side, [right, down]]) => {
      const area = { x: x + (right * (size + width + 4)) / 2, y: y + (down * (size + height + 4)) / 2, width, height };
      const overlaps = taken.filter((other) => overlap(area, other)).length;
      if (overlaps > 0 && !mentioned.includes(node)) return [];
      const cost = lines?.filter((line) => crosses(line, area)).length ?? -(right * position.x + down * position.y);
      const edge = camera.toLayoutPosition({ x: area.x + (right * width) / 2, y: area.y + (down * height) / 2 });
      return { side, area, overlaps, cost, isClipped: !camera.isInViewport(edge) || overlap(area, zoom) };
    });
    const [best] = free.sort(
      (a, b) => Number(a.isClipped) - Number(b.isClipped) || a.overlaps - b.overlaps || a.cost - b.cost,
    );
    if (best === undefined) continue;
    taken.push(best.area);
    sides.set(node, best.side as keyof typeof SIDES);
  }
  return sides;
}

/**
 * Reports whether a line segment crosses the ellipse through the corners of `area`. Scaling the x axis turns the
 * ellipse into a circle.
 */
function crosses([a, b]: readonly [Point, Point], area: Area): boolean {
  const squeeze = ({ x, y }: Point): Point => ({ x: (x * area.height) / area.width, y });
  return distanceToLine(squeeze(area), squeeze(a), squeeze(b)) < area.height / Math.SQRT2;
}

function overlap(a: Area, b: Area): boolean {
  return Math.abs(a.x - b.x) < (a.width + b.width) / 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2;
}

/** Callbacks for clicks on the nodes and links of the graph. */
export interface GraphClickHandlers {
  onNode(node: number): void;
  /** Called with the key of the clicked link. */
  onLink(link: string): void;
  /** Describes the effect of a click on a node, for a tooltip. */
  describeNodeClick(node: number): string;
  /** Describes the effect of a click on a link, for a tooltip. */
  describeLinkClick(link: string): string;
}
