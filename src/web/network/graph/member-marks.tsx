// Membership in the network graph: a ring around each seed node, an icon on each node that shows how the selected node
// lists it, and a one-line summary.

import { useRef } from 'preact/hooks';
import { Badge } from '../../ui/components.js';
import { useAnimationFrame, useSampled } from '../../ui/hooks.js';
import { MEMBER_STATES, MemberBadge } from '../../ui/member-states.js';
import { ChangeDetector, type GraphRenderer } from '../graph/graph-renderer.js';
import { nodeSize } from '../graph/scene.js';
import type { ListedState } from '../model/member-views.js';
import type { NetworkSession } from '../session.js';

/** Maximum number of icons. If there are more members, the icons of the members that are alive are omitted first. */
const MAX_MARKS = 100;

interface MemberMarksProps {
  readonly renderer: GraphRenderer;
  readonly session: NetworkSession;
}

/** Draws the marks over the canvas. They are hidden from screen readers, which get the same facts from the panel. */
export function MemberMarks({ renderer, session: { cluster, selection, model } }: MemberMarksProps) {
  const group = useRef<HTMLDivElement>(null);
  const changeDetector = useRef(new ChangeDetector());
  const transformOf = (node: number): string => {
    const { x, y } = renderer.pixelOf(node);
    return `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px)`;
  };
  useSampled(renderer.camera.version, 100);
  useAnimationFrame(() => {
    if (!changeDetector.current.hasChanged(renderer.camera.version.value, renderer.layoutVersion)) return;
    for (const mark of (group.current?.children ?? []) as Iterable<HTMLElement>)
      mark.style.transform = transformOf(Number(mark.dataset['node']));
  });
  const { states } = model.displayedTopology;
  const isDrawn = (node: number): boolean =>
    states[node] !== 'removed' && renderer.camera.isInViewport(renderer.layout.positionOf(node));
  const members = cluster.membersOf(selection.node.value)?.filter(({ member }) => isDrawn(member)) ?? [];
  const marked = members.length > MAX_MARKS ? members.filter(({ state }) => state !== 'alive') : members;
  return (
    <div class="member-marks" aria-hidden="true" ref={group} style={{ '--size': `${nodeSize(renderer.camera)}px` }}>
      {cluster.seedNodes.filter(isDrawn).map((node) => (
        <span key={`seed ${node}`} class="seed-ring" data-node={node} style={{ transform: transformOf(node) }} />
      ))}
      {marked.slice(0, MAX_MARKS).map(({ member, state }) => {
        const { tone, icon: Icon } = MEMBER_STATES[state];
        return (
          <span key={member} data-node={member} data-tone={tone} style={{ transform: transformOf(member) }}>
            <Icon />
          </span>
        );
      })}
    </div>
  );
}

/** Summarizes the member lists of all nodes and, if a node is selected, explains the icons in the graph. */
export function ClusterSummary({ session: { cluster, selection, model } }: { readonly session: NetworkSession }) {
  const [finding] = cluster.findings;
  const observer = selection.node.value;
  const members = cluster.membersOf(observer);
  return (
    <div class="cluster-summary">
      {finding !== undefined && <Badge tone={finding.tone}>{finding.text}</Badge>}
      {observer !== undefined && members !== undefined && (
        <p>
          As seen by <bdi>{model.nodes.nameOf(observer)}</bdi>:
          {(Object.keys(MEMBER_STATES) as ListedState[]).map((listed) => {
            const count = members.filter(({ state }) => state === listed).length;
            return count === 0 ? null : <MemberBadge key={listed} state={listed} count={count} />;
          })}
        </p>
      )}
    </div>
  );
}
