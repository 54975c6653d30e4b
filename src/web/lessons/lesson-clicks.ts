// The effect of a click on the graph during a lesson.

import type { GraphClickHandlers } from '../network/graph/graph-overlay.js';
import { areSidePanelsOpen, type NetworkSession } from '../network/session.js';
import type { LessonRunner } from './lesson-runner.js';

const LOCKED_HINT = 'Locked until the lesson is complete';

/** Adapts the graph's usual click handlers to a lesson. While the lesson is locked, no click changes the network. */
export function adaptClicksToLesson(
  usual: GraphClickHandlers,
  runner: LessonRunner,
  { selection, cluster, model }: NetworkSession,
): GraphClickHandlers {
  const handlers = { ...usual };
  // With the side panels open, the usual handlers only select.
  const isSelecting = areSidePanelsOpen.value;
  if (runner.isLocked && isSelecting)
    handlers.describeLinkClick = handlers.describeNodeClick = () => 'Select to inspect it';
  else if (runner.isLocked) {
    handlers.onLink = handlers.onNode = () => {};
    handlers.describeLinkClick = handlers.describeNodeClick = () => LOCKED_HINT;
  }
  if (runner.isGuessing) {
    handlers.onNode = (node) => {
      if (isSelecting) selection.selectNode(node);
      runner.selectSuspect(model.nodes.nameOf(node));
    };
    handlers.describeNodeClick = () => 'Click to guess this node';
  } else if (cluster.isEnabled && !isSelecting) {
    handlers.onNode = (node) => selection.selectNode(node === selection.node.value ? undefined : node);
    handlers.describeNodeClick = (node) =>
      `Click to ${node === selection.node.value ? 'hide' : 'show'} its member list`;
  }
  return handlers;
}
