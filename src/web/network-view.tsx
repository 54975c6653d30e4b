// The top-level view of a network. It owns the `NetworkSession` and creates a new session if the network of a lesson is
// created again.

import { useSignal } from '@preact/signals';
import { useCallback, useEffect, useMemo } from 'preact/hooks';
import { type Api, describeError } from './api/api.js';
import { resumeLesson } from './lessons/attempts.js';
import { LessonCard } from './lessons/lesson-card.js';
import { adaptClicksToLesson } from './lessons/lesson-clicks.js';
import type { Lesson } from './lessons/lesson-runner.js';
import { Caption, InterimVerdict, Notice, RunFacts, Verdict } from './network/caption.js';
import { handleLinkClick, handleNodeClick } from './network/commands.js';
import { findCuts } from './network/connectivity.js';
import type { GraphClickHandlers } from './network/graph/graph-overlay.js';
import { GraphView } from './network/graph/graph-view.js';
import { Legend } from './network/graph/legend.js';
import { ClusterSummary } from './network/graph/member-marks.js';
import { MessageSidebar, Panels } from './network/panels.js';
import { areSidePanelsOpen, NetworkSession } from './network/session.js';
import { Timeline } from './network/timeline.js';
import { AreCommandsLocked, ConnectionBanner, ConnectionPlaceholder } from './ui/controls.js';
import { useAnimationFrame, useTitle } from './ui/hooks.js';

interface NetworkViewProps {
  readonly api: Api;
  readonly name: string;
  /** The lesson to run in this network, if any. */
  readonly lesson?: Lesson;
  /** Called if the network no longer exists. */
  readonly onEnded?: () => void;
}

/**
 * Displays a network's graph with a caption. Wide screens also list the messages, except in lessons. The timeline and
 * the other side panels are hidden until the user opens them.
 */
export function NetworkView({ api, name, lesson, onEnded }: NetworkViewProps) {
  const replacements = useSignal(0);
  const session = useMemo(() => new NetworkSession(api, name), [api, name, replacements.value]);
  const isLoaded = session.isLoaded.value;
  const runner = useMemo(
    () => (lesson && isLoaded ? resumeLesson(lesson, session) : undefined),
    [lesson, session, isLoaded],
  );
  useEffect(
    () =>
      session.watcher.state.subscribe(({ kind }) => {
        if (kind === 'replaced' && lesson !== undefined) replacements.value++;
        else if (kind === 'ended') onEnded?.();
      }),
    [session, replacements, lesson, onEnded],
  );
  useEffect(() => () => session.close(), [session]);
  useTitle(lesson?.title ?? name);
  useAnimationFrame(useCallback((elapsed) => session.model.tick(elapsed), [session]));
  if (!isLoaded) return <ConnectionPlaceholder of={session.watcher} what="the network" />;
  const isStale = session.watcher.state.value.kind !== 'live';
  const handlers = createClickHandlers(session);
  const isLocked = runner?.isLocked === true;
  const hasTimeline = areSidePanelsOpen.value || (lesson === undefined && !session.model.canChange);
  return (
    <div
      class={`network ${areSidePanelsOpen.value ? 'with-tools' : ''} ${lesson?.id ?? ''}`}
      data-stale={isStale}
      key={replacements.value}
    >
      <ConnectionBanner of={session.watcher} />
      <div class="card stage">
        {session.model.hasEnded ? <Verdict session={session} /> : <InterimVerdict session={session} />}
        <Notice session={session} />
        {runner === undefined ? <Caption session={session} /> : <LessonCard runner={runner} session={session} />}
        {lesson === undefined && <RunFacts session={session} />}
        <GraphView session={session} handlers={runner ? adaptClicksToLesson(handlers, runner, session) : handlers} />
        {session.cluster.isEnabled && <ClusterSummary session={session} />}
        <Legend session={session} />
        <AreCommandsLocked value={isLocked}>{hasTimeline && <Timeline session={session} />}</AreCommandsLocked>
      </div>
      {areSidePanelsOpen.value ? (
        <AreCommandsLocked value={isLocked}>
          <Panels session={session} />
        </AreCommandsLocked>
      ) : (
        lesson === undefined && <MessageSidebar session={session} />
      )}
    </div>
  );
}

const READ_ONLY_HANDLERS: GraphClickHandlers = {
  onNode: () => {},
  onLink: () => {},
  describeNodeClick: () => '',
  describeLinkClick: () => '',
};

const NODE_CLICK_HINTS = {
  up: 'Click to start a rumor',
  paused: 'Click to resume this node',
  down: 'Click to restart this node',
  removed: '',
} as const;

/**
 * Returns the graph's click handlers. If the side panels are open, a click selects a node or link. Otherwise, a click
 * performs the default action, such as publishing a rumor or cutting a link.
 */
function createClickHandlers(session: NetworkSession): GraphClickHandlers {
  const { selection, model, statusText } = session;
  const linkAction = (link: string): string =>
    findCuts(model.nodes, model.displayedTopology, link).length > 0 ? 'heal' : 'cut';
  if (areSidePanelsOpen.value)
    return {
      onNode: (node) => selection.selectNode(node),
      onLink: (link) => selection.selectLink(link),
      describeNodeClick: () => (model.canChange ? 'Select to see its actions' : 'Select to see its state'),
      describeLinkClick: (link) =>
        model.canChange ? `Select to ${linkAction(link)} this link` : 'Select to see its state',
    };
  if (!model.canChange) return READ_ONLY_HANDLERS;
  const act = (command: Promise<void>): void =>
    void command.catch((error: unknown) => (statusText.value = describeError(error)));
  return {
    onNode: (node) => act(handleNodeClick(session, node)),
    onLink: (link) => act(handleLinkClick(session, link)),
    describeNodeClick: (node) => NODE_CLICK_HINTS[model.displayedTopology.states[node] ?? 'removed'],
    describeLinkClick: (link) => `Click to ${linkAction(link)} this link`,
  };
}
