// Converts cluster members to API messages, and applies the filter of ListMembers.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import { MEMBER_STATES, type Member } from '../../core/protocol/member.js';
import * as api from '../../gen/peerster/v1/node.js';
import type { ReadonlyNodeControl } from '../../node/control/node-control.js';
import { enumToString, stringToEnum } from './enums.js';

/** Converts a member in the view of the node behind `control`. */
export function toMemberMessage(control: Pick<ReadonlyNodeControl, 'info' | 'wallTime'>, member: Member): api.Member {
  const { name, epoch, address, state, reason, changedAt, tags, neighbors } = member;
  return {
    name,
    epoch,
    address,
    state: stringToEnum(api.MemberState, state),
    reason: stringToEnum(api.MemberChangeReason, reason),
    changeTime: toTimestamp(control.wallTime(changedAt)),
    tags: { ...tags },
    neighbors: [...neighbors],
    local: name === control.info.name,
  };
}

/** Returns a function that reports whether a member matches a filter. Throws INVALID_REQUEST for an unknown state. */
export function toMemberPredicate({
  states = [],
  tags = {},
}: Partial<api.MemberFilter> = {}): (member: api.Member) => boolean {
  for (const state of states)
    if (!MEMBER_STATES.some((name) => name === enumToString(api.MemberState, state)))
      throw invalidRequest(
        `invalid filter.states value ${state}: must be MEMBER_STATE_ALIVE, MEMBER_STATE_FAILED or MEMBER_STATE_LEFT`,
      );
  const [requiredStates, requiredTags] = [new Set(states), Object.entries(tags)];
  return (member) =>
    (requiredStates.size === 0 || requiredStates.has(member.state)) &&
    requiredTags.every(([key, value]) => member.tags[key] === value);
}
