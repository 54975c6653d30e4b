// Components for lessons: the caption above the graph, the answer buttons, trial results and the link to the next lesson.

import { ArrowRight, GraduationCap, Pause, RotateCcw } from 'lucide-preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { ClockBadge, ReturnToPresent } from '../network/caption.js';
import { areSidePanelsOpen, type NetworkSession } from '../network/session.js';
import { linkTo, redirect } from '../route.js';
import { Badge, Callout } from '../ui/components.js';
import { CommandButton } from '../ui/controls.js';
import type { Lesson, LessonRunner, TrialResult } from './lesson-runner.js';
import { LESSONS, lessonNetworkName, randomSeed } from './lessons.js';
import { markAlteredCopies, showNextAlteredRumor } from './lying-node.js';

/** Displays the caption, answer buttons and trial results for the current step of a lesson. */
export function LessonCard({ runner, session }: { readonly runner: LessonRunner; readonly session: NetworkSession }) {
  const { lesson, model, step, results, isFinished, isAnswered, isDisturbed, choice, caption } = runner;
  const { answer: given, isRight, text = '' } = runner.verdict ?? {};
  const hasTools = areSidePanelsOpen.value;
  // Without the timeline, only the lesson itself plays the past.
  const isInPast = hasTools && !model.isLive;
  const isPaused = isInPast && !model.playback.isPlaying.value;
  useLayoutEffect(() => runner.update(), [runner, model.now, model.version.value]);
  // Without the timeline, the user could not resume a paused playback, and the lesson would wait forever.
  useEffect(() => void (hasTools || model.playback.goLive()), [model, hasTools]);
  // If this fails, the next network status update triggers a retry.
  useEffect(() => void runner.start().catch(() => {}), [runner, model.info.value]);
  useEffect(() => void (session.mentionedWords.value = `${caption} ${text}`.split(/\W+/)), [session, caption, text]);
  useAlteredCopies(runner, session);
  const card = useRef<HTMLElement>(null);
  const hadFocus = card.current?.contains(document.activeElement) === true;
  // The button of an answer disappears with its step, and the browser would move the focus to the top of the page.
  useLayoutEffect(() => {
    if (hadFocus && document.activeElement === document.body) card.current?.focus({ preventScroll: true });
  });
  return (
    <section class="caption lesson-card" aria-label={lesson.title} ref={card} tabIndex={-1}>
      {isFinished ? (
        <Badge tone="good">Lesson complete</Badge>
      ) : (
        <Badge tone="info" icon={GraduationCap}>
          Step {lesson.steps.indexOf(step) + 1} of {lesson.steps.length - 1}
        </Badge>
      )}
      {isInPast && <ClockBadge session={session} />}
      {isPaused && <Badge icon={Pause}>Paused</Badge>}
      <div role="status">
        {given !== undefined ? (
          <Callout tone={isRight ? 'good' : 'warn'} title={isRight ? 'Correct.' : 'Not quite.'}>
            Your answer: <i>{given}</i>. {text}
          </Callout>
        ) : (
          text !== '' && <Callout>{text}</Callout>
        )}
        <p>{caption}</p>
      </div>
      {results.value.length > 0 && <Results results={results.value} />}
      <div class="answers">
        {!isDisturbed &&
          step.answers?.map((answer) => (
            <CommandButton
              key={answer}
              disabled={isAnswered && choice.value !== answer}
              onCommand={() => runner.answer(answer)}
            >
              {answer}
            </CommandButton>
          ))}
        {isDisturbed && !isFinished && (
          <button type="button" onClick={() => restartLesson(lesson)}>
            Start over
          </button>
        )}
        {isFinished && <NextLesson runner={runner} />}
      </div>
      {hasTools && !isFinished && !isDisturbed && (
        <small class="quiet">
          {isPaused ? (
            <ReturnToPresent session={session} purpose="continue the lesson" />
          ) : runner.isLocked ? (
            'Tools cannot change the network until the lesson is complete.'
          ) : (
            'While Tools is open, a click only selects. Close Tools to follow the lesson.'
          )}
        </small>
      )}
    </section>
  );
}

/** Button for the page header that restarts a lesson. Narrow screens show only its icon. */
export function RestartLessonButton({ lesson }: { readonly lesson: Lesson }) {
  return (
    <button
      type="button"
      class="small restart-lesson"
      aria-label="Restart lesson"
      onClick={() => restartLesson(lesson)}
    >
      <RotateCcw />
      <span>Restart lesson</span>
    </button>
  );
}

/** Opens a lesson on a new network. The old network is left alone, because other users may have its URL. */
function restartLesson(lesson: Lesson): void {
  redirect(linkTo(lessonNetworkName(lesson, randomSeed())));
}

/** In a lesson with an initial trace, shows a first altered rumor and then marks the copies of any displayed rumor. */
function useAlteredCopies(runner: LessonRunner, { model, textComparison, displayedRumor }: NetworkSession): void {
  const hasTrace = model.isWatched && model.lastEventAt >= (runner.lesson.initialTraceMs ?? Number.POSITIVE_INFINITY);
  const hasExample = textComparison.value !== undefined;
  // Errors are ignored because the connection banner reports a lost connection, and reconnecting triggers a retry.
  useEffect(() => {
    if (hasTrace && !hasExample) showNextAlteredRumor(runner).catch(() => {});
  }, [runner, hasTrace, hasExample]);
  useEffect(() => {
    const stop = new AbortController();
    if (hasTrace && hasExample && displayedRumor !== undefined)
      markAlteredCopies(runner, displayedRumor, stop.signal).catch(() => {});
    return () => stop.abort();
  }, [runner, hasTrace, hasExample, displayedRumor, displayedRumor?.revision]);
}

/** Link to the next lesson, displayed when a lesson is complete. */
function NextLesson({ runner: { lesson, session } }: { readonly runner: LessonRunner }) {
  // The last lesson is followed by the strategy editor.
  const next = LESSONS[LESSONS.indexOf(lesson) + 1];
  return (
    <a
      class="button primary"
      href={next === undefined ? session.api.strategyEditorUrl : linkTo(lessonNetworkName(next))}
    >
      Next: {next?.title ?? 'Write your own strategy'}
      <ArrowRight />
    </a>
  );
}

/** Displays the trials side by side, with the number of nodes reached and packets sent in each. */
function Results({ results }: { readonly results: readonly TrialResult[] }) {
  const maxPackets = Math.max(...results.map(({ packetCount }) => packetCount));
  return (
    <dl class="trials">
      {results.map(({ label, reached, nodes, packetCount }) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>
            <meter min={0} max={nodes} value={reached} aria-hidden="true" />
            {reached} of {nodes} reached
          </dd>
          <dd class="cost">
            <meter min={0} max={maxPackets} value={packetCount} aria-hidden="true" />
            {packetCount.toLocaleString('en')} packets
          </dd>
        </div>
      ))}
    </dl>
  );
}
