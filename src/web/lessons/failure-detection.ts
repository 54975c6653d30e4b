// The lesson on failure detection. A cluster forms through a seed node, survives the seed node's crash, and then
// reports a paused node as failed.

import { measureAgreement } from '../network/cluster/agreement.js';
import type { NodeChange } from '../network/model/changes.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { Lesson } from './lesson-runner.js';

const SEED_NODE = 'n1';
const PAUSED_NODE = 'n7';

/** Demonstrates that every member detects a crash, and that a pause is indistinguishable from a crash. */
export const failureDetectionLesson: Lesson = {
  id: 'detection',
  title: 'Detect a failure',
  summary: 'A cluster forms through one seed. Crash one node, pause another, and see what the rest conclude.',
  speed: 0.5,
  networkFile: () => `
nodes: 12
join: ${SEED_NODE}
links: { delay: 80-160 ms }
warmUp: 0
`,
  actions: [`${SEED_NODE} crashed`, `${PAUSED_NODE} paused`, `${PAUSED_NODE} resumed`],
  steps: [
    {
      caption: `Each node starts with only the address of the seed, ${SEED_NODE}. It discovers the others and picks a few neighbors.`,
      isComplete: ({ model }) => hasChanged(model, SEED_NODE, 'crashed') || listsAllRunningNodes(model),
    },
    {
      caption: 'The cluster has formed, and neighbors exchange keepalives. What will happen if the seed crashes?',
      answers: ['The cluster falls apart', 'Only its neighbors notice', 'Every node notices'],
      onAnswer: ({ session: { api, name: network } }) =>
        api.networks.crashNodes({ network, nodes: { names: [SEED_NODE] } }),
      isComplete: ({ model }) => hasChanged(model, SEED_NODE, 'crashed'),
    },
    {
      caption: `${SEED_NODE} has crashed, but no node knows that yet. Its neighbors wait for its keepalives, time out, and tell the others.`,
      isComplete: ({ model }) => isNoticed(model, SEED_NODE),
      conclude: () => ['Every node notices', 'Every node noticed, and the cluster carries on.'],
    },
    {
      caption: `What will the nodes conclude if ${PAUSED_NODE} only pauses?`,
      answers: ['It is paused', 'It has failed', 'It is still alive'],
      onAnswer: ({ session: { api, name: network } }) =>
        api.networks.pauseNodes({ network, nodes: { names: [PAUSED_NODE] } }),
      isComplete: ({ model }) => hasChanged(model, PAUSED_NODE, 'paused'),
    },
    {
      caption: `${PAUSED_NODE} is frozen, as in a long garbage collection. Click any node to see which members it considers alive.`,
      // After a reload, the node may have resumed already. The next step then ends at once and drops this verdict.
      isComplete: ({ model }) => stateOf(model, PAUSED_NODE) === 'up' || isNoticed(model, PAUSED_NODE),
      conclude: () => ['It has failed', `A pause is as silent as a crash, so ${PAUSED_NODE} is marked as failed.`],
    },
    {
      caption: `What will happen when ${PAUSED_NODE} resumes?`,
      answers: ['It stays failed', 'It is alive again'],
      onAnswer: ({ session: { api, name: network } }) =>
        api.networks.resumeNodes({ network, nodes: { names: [PAUSED_NODE] } }),
      isComplete: ({ model }) => stateOf(model, PAUSED_NODE) === 'up',
    },
    {
      caption: `${PAUSED_NODE} has resumed and is opening new links.`,
      isComplete: ({ model }) => listsAllRunningNodes(model),
      conclude: () => ['It is alive again', `${PAUSED_NODE} is back without a restart.`],
    },
    { caption: '“Failed” only means unreachable: a crash, a pause and a partition look the same.' },
  ],
};

function stateOf({ nodes, changes }: NetworkModel, name: string) {
  return changes.states[nodes.find(name) ?? -1];
}

function hasChanged({ nodes, changes }: NetworkModel, name: string, change: NodeChange): boolean {
  return changes.changes.some((one) => one.kind === 'node' && one.node === nodes.find(name) && one.change === change);
}

/** Reports whether every running node lists every other running node as alive. */
function listsAllRunningNodes(model: NetworkModel): boolean {
  const { detections, informed, running } = measureAgreement(model);
  return informed === running && detections.every(({ state }) => state !== 'up');
}

/** Reports whether no running node lists a stopped node as alive. */
function isNoticed(model: NetworkModel, name: string): boolean {
  const detection = measureAgreement(model).detections.find(({ member }) => member === model.nodes.find(name));
  return detection?.noticed === detection?.total;
}
