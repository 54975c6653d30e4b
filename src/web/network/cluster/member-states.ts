// The words, icons and colors for member states and for the reasons of their changes.

import { Check, CircleHelp, LogOut, type LucideIcon, X } from 'lucide-preact';
import { MemberChangeReason as Reason } from '../../../gen/web/peerster/v1/node_pb.js';
import type { Tone } from '../../ui/components.js';
import type { ListedState } from '../model/member-views.js';

/** Appearance of each state, in the order in which member lists are sorted. */
export const MEMBER_STATES: Readonly<Record<ListedState, { label: string; tone: Tone; icon: LucideIcon }>> = {
  failed: { label: 'Failed', tone: 'bad', icon: X },
  left: { label: 'Left', tone: 'info', icon: LogOut },
  unlisted: { label: 'Unknown', tone: 'neutral', icon: CircleHelp },
  alive: { label: 'Alive', tone: 'good', icon: Check },
};

export const REASON_LABELS: Readonly<Record<Reason, string>> = {
  [Reason.UNSPECIFIED]: 'Not discovered',
  [Reason.JOINED]: 'Joined',
  [Reason.RECOVERED]: 'Reachable again',
  [Reason.RESTARTED]: 'Restarted',
  [Reason.UPDATED]: 'Updated',
  [Reason.UNREACHABLE]: 'Unreachable',
  [Reason.LEFT]: 'Left gracefully',
  [Reason.NAME_CONFLICT]: 'Name conflict',
  [Reason.FORGOTTEN]: 'Forgotten',
};
