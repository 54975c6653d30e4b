// A drawing of the member links of a cluster.
//
// The layout is a pure function of the member list, so the drawing stays still between polls. A small cluster is drawn
// on one circle. A large cluster is drawn on rings around the local node, with one ring per hop, and an outer ring for
// the members that no path reaches.

import { type Member, MemberState } from '../../gen/web/peerster/v1/node_pb.js';
import { truncate } from '../ui/text.js';
import { compareNames } from './status.js';

/** Maximum number of members that are drawn on one circle, and maximum number of labels. */
const MAX_LABELED_MEMBERS = 20;
/** Radius of the outermost ring, in SVG units. */
const RADIUS = 150;
const MAX_LABEL_LENGTH = 9;

type Point = readonly [x: number, y: number];

interface MemberGraphProps {
  readonly members: readonly Member[];
  /** The member whose member links are highlighted. */
  readonly selected: Member | undefined;
  readonly onSelect: (name: string) => void;
}

export function MemberGraph({ members, selected, onSelect }: MemberGraphProps) {
  const isSmall = members.length <= MAX_LABELED_MEMBERS;
  const points = placeOnRings(isSmall ? [members.map(({ name }) => name).sort(compareNames)] : groupByHops(members));
  const size = isSmall ? 8 : members.length <= 200 ? 5 : 2;
  const linksOf = ({ name, neighbors }: Member): string =>
    neighbors
      .map((other) => (points.has(other) ? `M${points.get(name)?.join()}L${points.get(other)?.join()}` : ''))
      .join('');
  const down = members.filter(({ state }) => state !== MemberState.ALIVE);
  const labeled = new Set(isSmall ? members : [selected, ...down.slice(0, MAX_LABELED_MEMBERS)]);
  return (
    <>
      <svg class="member-graph" viewBox="-235 -190 470 380" role="img" aria-label="Links between the members">
        <path class="links" d={members.map(linksOf).join('')} opacity={isSmall ? 0.6 : 0.25} />
        {selected && <path class="selected-links" d={linksOf(selected)} />}
        {members.toReversed().map((member) => (
          <MemberMark
            key={member.name}
            member={member}
            point={points.get(member.name) as Point}
            size={labeled.has(member) ? Math.max(size, 6) : size}
            hasLabel={labeled.has(member)}
            onSelect={onSelect}
          />
        ))}
      </svg>
      <p class="member-legend node-note">
        {[undefined, MemberState.ALIVE, MemberState.FAILED, MemberState.LEFT].map((state, index) => (
          <span key={index}>
            <svg class="member-graph" viewBox="-8 -8 16 16" aria-hidden="true">
              <Shape state={state ?? MemberState.ALIVE} isLocal={state === undefined} size={6} />
            </svg>
            {['This node', 'Alive', 'Failed', 'Left'][index]}
          </span>
        ))}
        {!isSmall && <span>One ring per hop</span>}
      </p>
    </>
  );
}

interface MemberMarkProps extends Pick<MemberGraphProps, 'onSelect'> {
  readonly member: Member;
  readonly point: Point;
  readonly size: number;
  readonly hasLabel: boolean;
}

/** A member and its label, which points away from the center. Keyboard users select members in the table instead. */
function MemberMark({ member: { name, state, local }, point: [x, y], size, hasLabel, onSelect }: MemberMarkProps) {
  const angle = x === 0 && y === 0 ? -Math.PI / 2 : Math.atan2(y, x);
  const [dx, dy] = [Math.cos(angle), Math.sin(angle)];
  const anchor = Math.abs(dx) < 0.3 ? 'middle' : dx > 0 ? 'start' : 'end';
  return (
    <g transform={`translate(${x} ${y})`} onClick={() => onSelect(name)}>
      <title>{name}</title>
      <Shape state={state} isLocal={local} size={size} />
      {hasLabel && (
        <text x={dx * (size + 7)} y={dy * (size + 11)} text-anchor={anchor}>
          {truncate(name, MAX_LABEL_LENGTH)}
        </text>
      )}
    </g>
  );
}

function Shape({
  state,
  isLocal,
  size,
}: {
  readonly state: MemberState;
  readonly isLocal: boolean;
  readonly size: number;
}) {
  if (state === MemberState.FAILED)
    return <path class="failed" d={`M${-size},${-size}L${size},${size}M${-size},${size}L${size},${-size}`} />;
  if (isLocal) return <rect class="local" x={-size} y={-size} width={2 * size} height={2 * size} rx={2} />;
  return <circle class={state === MemberState.LEFT ? 'left' : 'alive'} r={size} />;
}

/** Groups the members' names by their distance from the local node. The last group has the unreachable members. */
function groupByHops(members: readonly Member[]): string[][] {
  const remaining = new Map(members.map((member) => [member.name, member]));
  const rings: string[][] = [];
  let next = members.filter(({ local }) => local).map(({ name }) => name);
  while (next.length > 0) {
    const ring = [...new Set(next)].flatMap((name) => remaining.get(name) ?? []);
    for (const { name } of ring) remaining.delete(name);
    rings.push(ring.map(({ name }) => name));
    next = ring.flatMap(({ neighbors }) => neighbors);
  }
  return [...rings, [...remaining.keys()]].filter((ring) => ring.length > 0);
}

/** Spaces each group evenly on its own ring. If the first group has only one member, it is placed at the center. */
function placeOnRings(rings: readonly (readonly string[])[]): Map<string, Point> {
  const first = rings[0]?.length === 1 ? 0 : 1;
  return new Map(
    rings.flatMap((ring, level) => {
      const radius = (RADIUS * (level + first)) / Math.max(1, rings.length - 1 + first);
      return ring.map((name, index): [string, Point] => {
        const angle = (2 * Math.PI * index) / ring.length;
        return [name, [Math.round(radius * Math.sin(angle)), Math.round(-radius * Math.cos(angle))]];
      });
    }),
  );
}
