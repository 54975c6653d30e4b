// The API form of timeline actions, in which a network records its commands for a replay.

import { stringToEnum } from '../../api/messages/enums.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import { toFaultMessage } from '../engines/fault-messages.js';
import type { NodePatterns } from '../scenario/node-patterns.js';
import type { TimelineAction } from '../scenario/timeline/timeline-entry.js';

export type TimelineCommand = NonNullable<api.TimelineEntry['action']>;

/** Converts a timeline action to its API form. This is the inverse of `readAction` in network-messages.ts. */
export function toTimelineCommand(action: TimelineAction): TimelineCommand {
  const select = (names: NodePatterns): api.NodeSelection => ({ names: [...names], all: false, count: 0 });
  switch (action.do) {
    case 'fault':
      return { $case: 'fault', value: toFaultMessage(action.fault.id ?? '', action.fault, action.duration) };
    case 'heal':
      return { $case: 'heal', value: { ids: [...action.ids] } };
    case 'add':
      return { $case: 'add', value: api.NewNode.fromPartial({ ...action, program: undefined } as never) };
    case 'restart':
      return {
        $case: 'restart',
        value: { nodes: select(action.nodes), memory: stringToEnum(api.NodeMemory, action.memory) },
      };
    case 'link':
    case 'unlink':
      return { $case: action.do, value: { a: action.ends[0], b: action.ends[1] } };
    case 'publish': {
      const request =
        'request' in action ? { ...action.request, fingerprint: BigInt(action.request.fingerprint) } : undefined;
      return { $case: 'publish', value: { node: action.from, text: action.text, request } };
    }
    case 'crash':
    case 'pause':
    case 'resume':
    case 'remove':
      return { $case: action.do, value: select(action.nodes) };
  }
}
