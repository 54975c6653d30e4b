// Components for lessons: the caption above the graph, the answer buttons, trial results and the lesson navigation.

import { useEffect } from 'preact/hooks';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { type Api } from '../api/api.js';
import { linkTo } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { CommandButton, CommandError, useCommand } from '../ui/controls.js';
import type { Lesson, LessonRunner, TrialResult } from './lesson-runner.js';
import { LESSONS, lessonNetworkName } from './lessons.js';

/** IDs of the lessons that the user has completed, persisted in local storage. */
const completedLessons = storedSignal('peerster.lessons', (stored): readonly string[] =>
  Array.isArray(stored) ? stored.filter((id) => typeof id === 'string') : [],
);

/** Displays the caption, answer buttons and trial results for the current step of a lesson. */
export function LessonCard({ runner }: { readonly runner: LessonRunner }) {
  const { lesson, model, step, results, isFinished } = runner;
  const answering = useCommand(); // All buttons share one command so that only one answer is processed at a time.
  useEffect(() => runner.update(), [runner, model.now, model.version.value]);
  // If this fails, the next network status update triggers a retry.
  useEffect(() => void runner.start().catch(() => {}), [runner, model.info.value]);
  const isHistoryReady = fromDuration(model.info.value?.time) >= (lesson.historyMs ?? Number.POSITIVE_INFINITY);
  // Errors are ignored because the connection banner reports a lost connection.
  useEffect(() => void (isHistoryReady && runner.findAlteredRumors().catch(() => {})), [runner, isHistoryReady]);
  useEffect(() => {
    if (isFinished && !completedLessons.value.includes(lesson.id))
      completedLessons.value = [...completedLessons.value, lesson.id];
  }, [isFinished, lesson]);
  return (
    <section class="caption" aria-label={lesson.title}>
      <p role="status">{runner.caption}</p>
      {results.value.length > 0 && <Results results={results.value} />}
      <div class="answers">
        {step.answers?.map((answer, number) => (
          <CommandButton key={answer} onCommand={() => answering.run(() => runner.answer(number))}>
            {answer}
          </CommandButton>
        ))}
        <CommandError of={answering} />
        {isFinished && <NextLesson runner={runner} />}
      </div>
    </section>
  );
}

/** Link to the next lesson, displayed when a lesson is complete. */
function NextLesson({ runner: { lesson, session } }: { readonly runner: LessonRunner }) {
  // The last lesson is followed by the strategy editor, so there is always a next link.
  const next = lessonLinks(session.api)[LESSONS.indexOf(lesson) + 1] as LessonLink;
  return (
    <a class="main" href={next.href}>
      Next: {next.title}
    </a>
  );
}

interface LessonLink {
  readonly title: string;
  readonly href: string;
  readonly lesson?: Lesson;
}

/** Returns links to all lessons, followed by a link to the strategy editor. */
function lessonLinks({ strategyEditorUrl }: Api): readonly LessonLink[] {
  const links = LESSONS.map((lesson) => ({ title: lesson.title, href: linkTo(lessonNetworkName(lesson)), lesson }));
  return [...links, { title: 'Write your own strategy', href: strategyEditorUrl }];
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

/** Navigation bar with a numbered link to each lesson. */
export function LessonList({ api, current }: { readonly api: Api; readonly current: Lesson | undefined }) {
  return (
    <nav class="lessons" aria-label="Lessons">
      <span class="quiet">Lessons</span>
      {lessonLinks(api).map(({ title, href, lesson }, index) => {
        const isDone = lesson !== undefined && completedLessons.value.includes(lesson.id);
        return (
          <a
            key={title}
            href={href}
            title={title}
            aria-current={lesson !== undefined && lesson === current}
            class={isDone ? 'done' : ''}
          >
            {index + 1}
            <span class="visually-hidden">
              : {title}
              {isDone && ', completed'}
            </span>
          </a>
        );
      })}
    </nav>
  );
}
