// The introductory lesson. It asks for no predictions, so the user may change its network at any time, and each caption
// is derived from the network's current state.

import { describeComponents } from '../network/caption-text.js';
import { buildAdjacency, findComponents, findCutLinks } from '../network/connectivity.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { TrackedRumor } from '../network/model/rumors.js';
import type { Lesson, LessonRunner } from './lesson-runner.js';
import { isFullyDelivered } from './observations.js';

/** The introductory lesson, which opens if the server has no networks. */
export const INTRO_LESSON: Lesson = {
  id: 'hello',
  title: 'Gossip',
  summary: 'Start a rumor, cut a link, and watch the rumor reach every node without a coordinator.',
  speed: 0.3,
  allowsChanges: true,
  networkFile: () => `
nodes: 24
topology: regular:3
course: true
links: { delay: 80-120 ms }
warmUp: 0
`,
  steps: [
    {
      caption: 'Each node knows only its neighbors. Click a node to start a rumor.',
      isComplete: ({ model }) => model.rumors.newest.length > 0,
    },
    {
      caption: unlessSplit(() => 'The node sent the rumor to one neighbor. Each node that receives it passes it on.'),
      isComplete: ({ model }) => model.rumors.newest.some((rumor) => isFullyDelivered(rumor, model)),
    },
    {
      caption: ({ model }) =>
        isFullyDelivered(model.rumors.newest[0], model)
          ? 'The rumor reached every node, even though no node has a list of all the others. Click a link to cut it.'
          : 'Each rumor takes a different path. Click a link to cut it.',
      isComplete: ({ model }) => hasCutLink(model),
    },
    {
      caption: unlessSplit((model) =>
        hasCutLink(model)
          ? 'A dashed link drops all packets. Click a node to see whether its rumor still reaches every node.'
          : 'All links work again. Click a link to cut it.',
      ),
      isComplete: ({ model }) => model.rumors.newest.some((rumor) => hasBypassedCut(rumor, model)),
    },
    {
      caption: ({ model }) =>
        findCutLinks(model.nodes, model.changes).size === 1
          ? 'The rumor took a different path. Click the dashed link to heal it.'
          : 'The rumor took a different path. Click the dashed links to heal them.',
      isComplete: ({ model }) => !hasCutLink(model),
    },
    { caption: 'That is gossip: it needs no coordinator or membership list, and it is hard to stop.' },
  ],
};

/** Returns a caption that explains how to continue if the step cannot end because the network is split. */
function unlessSplit(caption: (model: NetworkModel) => string): (runner: LessonRunner) => string {
  return ({ model }) => {
    const adjacency = buildAdjacency(model.nodes, model.changes);
    const components = findComponents(adjacency);
    if (components.length === 1) return caption(model);
    const remedy = hasCutLink(model) ? 'Click a dashed link to heal it.' : 'Reconnect the nodes or restart the lesson.';
    return `${components.length === 0 ? 'No nodes are up.' : describeComponents(model.nodes, components, adjacency)} ${remedy}`;
  };
}

function hasCutLink(model: NetworkModel): boolean {
  return findCutLinks(model.nodes, model.changes).size > 0;
}

/** Reports whether a rumor reached every node although a link has been cut since before its publication. */
function hasBypassedCut(rumor: TrackedRumor, model: NetworkModel): boolean {
  const cutBefore = findCutLinks(model.nodes, model.changes.at(rumor.publishedAt));
  return (
    isFullyDelivered(rumor, model) && [...findCutLinks(model.nodes, model.changes)].some((link) => cutBefore.has(link))
  );
}
