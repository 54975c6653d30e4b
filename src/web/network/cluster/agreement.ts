// Compares the member lists of the running nodes with the actual node states, and describes the result.

import { MemberChangeReason as Reason } from '../../../gen/web/peerster/v1/node_pb.js';
import type { NodeLifecycleState } from '../model/changes.js';
import type { MemberViews } from '../model/member-views.js';
import type { NetworkModel } from '../model/network-model.js';

/** How the running nodes list a member that has stopped, or that some node lists as failed or left. */
export interface Detection {
  readonly member: number;
  /** The member's actual state. */
  readonly state: NodeLifecycleState;
  /** Number of nodes that list the member as failed or left. */
  readonly noticed: number;
  /** Number of running nodes that list the member in any state. */
  readonly total: number;
  /** Whether any node has received the member's announcement that it is leaving. */
  readonly hasLeft: boolean;
}

/** The extent to which the member lists of the running nodes match the actual node states. */
export interface Agreement {
  /** The detections in progress, followed by those of running members and then by the completed ones. */
  readonly detections: readonly Detection[];
  /** Number of running nodes. */
  readonly running: number;
  /** Number of running nodes that have an entry for every other running node. */
  readonly informed: number;
  /** Whether entries are missing from a list that has not been loaded, so that `informed` may be too low. */
  readonly isPartial: boolean;
}

type Sources = Pick<NetworkModel, 'changes' | 'members'>;

/** Compares the given views with the given node states. Both default to the present. */
export function measureAgreement(
  { changes, members }: Sources,
  views: MemberViews = members.views,
  states: readonly NodeLifecycleState[] = changes.states,
): Agreement {
  const running = states.flatMap((state, node) => (state === 'up' ? node : []));
  // If a node stopped after the last missed event, the UI has also received every report of that stop. An observer
  // without such a report has not noticed the stop yet, even if its member list has not been loaded.
  const stoppedInStream = new Set(
    changes.changes.flatMap((change) => (change.kind === 'node' && change.at > members.gapAt ? change.node : [])),
  );
  const counts = states.map((state, member) => ({ member, state, noticed: 0, total: 0, hasLeft: false }));
  let [informed, isPartial] = [0, false];
  for (const observer of running) {
    const view = views[observer];
    let isInformed = true;
    for (const count of counts) {
      const { member, state } = count;
      if (member === observer) continue;
      const listed = view?.stateOf(member) ?? 'unlisted';
      if (listed === 'unlisted') {
        const isUnknown = view === undefined || (!view.isLoaded && view.reasonOf(member) === Reason.UNSPECIFIED);
        if (state === 'up') [isInformed, isPartial] = [false, isPartial || isUnknown];
        if (isUnknown && (state === 'up' || stoppedInStream.has(member))) count.total++;
        continue;
      }
      count.total++;
      if (listed !== 'alive') count.noticed++;
      if (listed === 'left') count.hasLeft = true;
    }
    if (isInformed) informed++;
  }
  const rank = ({ state, noticed, total }: Detection): number => (state === 'up' ? 1 : noticed < total ? 0 : 2);
  const detections = counts
    .filter(({ state, noticed, total }) => (state === 'up' ? noticed > 0 : total > 0))
    .sort((a, b) => rank(a) - rank(b) || Number(b.state === 'paused') - Number(a.state === 'paused'));
  return { detections, running: running.length, informed, isPartial };
}

/** A sentence about the membership, without a final period. */
export interface Finding {
  readonly tone: 'info' | 'good' | 'warn' | 'bad';
  readonly text: string;
}

/** Describes how far the cluster has formed and which failures have been noticed. The first finding matters most. */
export function describeAgreement(agreement: Agreement, nameOf: (node: number) => string): readonly Finding[] {
  const { detections, running, informed, isPartial } = agreement;
  const suspected = detections.filter(({ state }) => state === 'up');
  const findings = detections.flatMap((detection): Finding | [] => {
    if (detection.state !== 'up' || suspected.length === 1)
      return describeDetection(detection, nameOf(detection.member));
    const text = `${suspected.length} running nodes are listed as failed by nodes that cannot reach them`;
    return detection === suspected[0] ? { tone: 'warn', text } : [];
  });
  if (informed < running && !isPartial)
    return [{ tone: 'info', text: `${countNodes(informed, running)} discovered every running member` }, ...findings];
  if (findings.length > 0) return findings;
  if (isPartial)
    return [
      { tone: 'info', text: `No failures reported; ${informed} of ${running} member lists known to be complete` },
    ];
  if (running < 2) return [{ tone: 'info', text: running === 0 ? 'No nodes are running' : 'Only one node is running' }];
  return [{ tone: 'good', text: `All ${running} nodes list each other as alive` }];
}

function describeDetection({ state, noticed, total, hasLeft }: Detection, name: string): Finding {
  const nodes = countNodes(noticed, total);
  if (state === 'up' || state === 'paused') {
    const actual = state === 'up' ? 'running' : 'paused';
    return { tone: 'warn', text: `${nodes} marked ${name} (${actual}) as ${hasLeft ? 'left' : 'failed'}` };
  }
  const tone = noticed < total ? 'warn' : hasLeft ? 'info' : 'bad';
  return { tone, text: `${nodes} noticed that ${name} ${hasLeft ? 'left' : 'failed'}` };
}

/** Returns the subject and auxiliary verb of a sentence, for example `9 of 11 nodes have`. */
function countNodes(count: number, total: number): string {
  if (total === 1) return count === 1 ? '1 node has' : 'No node has';
  return count === total ? `All ${total} nodes have` : `${count} of ${total} nodes ${count === 1 ? 'has' : 'have'}`;
}
