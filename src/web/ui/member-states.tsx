// Labels, icons and colors for member states and their changes, shared by the network view and the node view.

import { Check, CircleHelp, LogOut, type LucideIcon, X } from 'lucide-preact';
import { MemberChangeReason as Reason } from '../../gen/web/peerster/v1/node_pb.js';
import { Badge, type Tone } from './components.js';

/** Appearance of each state, in the order in which member lists are sorted. */
export const MEMBER_STATES = {
  failed: { label: 'Failed', tone: 'bad', icon: X },
  left: { label: 'Left', tone: 'info', icon: LogOut },
  unlisted: { label: 'Unknown', tone: 'neutral', icon: CircleHelp },
  alive: { label: 'Alive', tone: 'good', icon: Check },
} as const satisfies Record<string, { label: string; tone: Tone; icon: LucideIcon }>;

/** Description of each kind of change. It may be followed by an age, for example `Joined 3 minutes ago`. */
export const REASON_LABELS: Readonly<Record<Reason, string>> = {
  [Reason.UNSPECIFIED]: 'Not discovered',
  [Reason.JOINED]: 'Joined',
  [Reason.RECOVERED]: 'Became reachable again',
  [Reason.RESTARTED]: 'Restarted',
  [Reason.UPDATED]: 'Updated',
  [Reason.UNREACHABLE]: 'Crashed or was cut off',
  [Reason.LEFT]: 'Shut down gracefully',
  [Reason.NAME_CONFLICT]: 'Left because its name was in use',
  [Reason.FORGOTTEN]: 'Forgotten',
};

/** Displays a member's state or, if `count` is set, the number of members in that state. */
export function MemberBadge({ state, count }: { readonly state: keyof typeof MEMBER_STATES; readonly count?: number }) {
  const { label, tone, icon } = MEMBER_STATES[state];
  return (
    <Badge tone={tone} icon={icon}>
      {count === undefined ? label : `${count} ${label.toLowerCase()}`}
    </Badge>
  );
}
