import { useSignal } from '@preact/signals';
import { useCallback, useEffect, useMemo } from 'preact/hooks';
import { type Api, describeError } from '../api/api.js';
import { LessonCard } from '../lessons/lesson-card.js';
import { type Lesson, Story } from '../lessons/story.js';
import { ConnectionBanner } from '../ui/controls.js';
import { useFrames, useTitle } from '../ui/hooks.js';
import { pressLink, pressNode } from './commands.js';
import { GraphView } from './graph/graph-view.js';
import type { Press } from './graph/handles.js';
import { Legend } from './graph/legend.js';
import { Panels } from './panels.js';
import { areToolsOpen, NetworkSession } from './session.js';
import { TimeLine } from './time-line.js';

interface NetworkViewProps {
  readonly api: Api;
  readonly name: string;
  /** What is told in it. */
  readonly lesson?: Lesson;
  /** Called when there is no such network any more. */
  readonly onEnded?: () => void;
}

/** A network: its picture and a sentence; its past, and everything else that can be done to it, where the user asks for that. */
export function NetworkView({ api, name, lesson, onEnded }: NetworkViewProps) {
  const replacements = useSignal(0);
  const session = useMemo(() => new NetworkSession(api, name), [api, name, replacements.value]);
  const story = useMemo(() => lesson && new Story(lesson, session), [lesson, session]);
  useEffect(
    () =>
      session.follower.state.subscribe(({ kind }) => {
        if (kind === 'replaced') replacements.value++;
        else if (kind === 'ended') onEnded?.();
      }),
    [session, replacements, onEnded],
  );
  useEffect(() => () => session.close(), [session]);
  useTitle(lesson?.title ?? name);
  useFrames(useCallback((elapsed) => session.model.pass(elapsed), [session]));
  return (
    <div class={`network ${areToolsOpen.value ? 'with-tools' : ''} ${lesson?.id ?? ''}`} key={replacements.value}>
      <ConnectionBanner of={session.follower} />
      {session.isKnown.value && (
        <>
          {story === undefined ? <Caption session={session} /> : <LessonCard story={story} />}
          <GraphView session={session} press={pressOf(session, story)} />
          <Legend session={session} />
          {areToolsOpen.value && <TimeLine session={session} />}
          {areToolsOpen.value && <Panels session={session} />}
        </>
      )}
    </div>
  );
}

/** What the last command did and what comes of it. */
function Caption({ session: { effect } }: { readonly session: NetworkSession }) {
  const advice = areToolsOpen.value
    ? 'Select a node or a link to see the available actions.'
    : 'Click a node to start a rumor, or click a link to cut it.';
  return (
    <section class="caption" aria-label="Network status">
      <p role="status">{effect.value || advice}</p>
    </section>
  );
}

/** Beside the panels a press selects what they are about; else it acts at once. */
function pressOf(session: NetworkSession, story: Story | undefined): Press {
  const { selection, model, effect } = session;
  if (areToolsOpen.value)
    return { onNode: (node) => selection.selectNode(node), onLink: (link) => selection.selectLink(link) };
  const act = (command: Promise<void>): void =>
    void command.catch((error: unknown) => (effect.value = describeError(error)));
  return {
    onNode: (node) =>
      story?.lesson.past !== undefined ? story.accuse(model.nodes.nameOf(node)) : act(pressNode(session, node)),
    onLink: (link) => act(pressLink(session, link)),
  };
}
