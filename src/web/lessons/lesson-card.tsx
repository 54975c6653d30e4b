// Components for lessons: the caption above the graph, the answer buttons, trial results and the lesson navigation.

import { useEffect } from 'preact/hooks';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { type Api } from '../api/api.js';
import { linkTo } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { CommandButton, Failure, useCommand } from '../ui/controls.js';
import { LESSONS, nameLesson } from './lessons.js';
import type { Lesson, Story, TrialResult } from './story.js';

/** IDs of the lessons that the user has completed, persisted in local storage. */
const reachedLessons = storedSignal('peerster.lessons', (kept): readonly string[] =>
  Array.isArray(kept) ? kept.filter((id) => typeof id === 'string') : [],
);

/** Displays the caption, answer buttons and trial results for the current step of a lesson. */
export function LessonCard({ story }: { readonly story: Story }) {
  const { lesson, model, step, results, isAtEnd } = story;
  const answering = useCommand(); // All buttons share one command so that only one answer is processed at a time.
  useEffect(() => story.look(), [story, model.now, model.version.value]);
  // If this fails, the next network status update triggers a retry.
  useEffect(() => void story.begin().catch(() => {}), [story, model.about.value]);
  const hasPast = fromDuration(model.about.value?.time) >= (lesson.past ?? Number.POSITIVE_INFINITY);
  // Errors are ignored because the connection banner reports a lost connection.
  useEffect(() => void (hasPast && story.findLies().catch(() => {})), [story, hasPast]);
  useEffect(() => {
    if (isAtEnd && !reachedLessons.value.includes(lesson.id))
      reachedLessons.value = [...reachedLessons.value, lesson.id];
  }, [isAtEnd, lesson]);
  return (
    <section class="caption" aria-label={lesson.title}>
      <p role="status">{story.words}</p>
      {results.value.length > 0 && <Results results={results.value} />}
      <div class="answers">
        {step.answers?.map((answer, number) => (
          <CommandButton key={answer} onCommand={() => answering.run(() => story.answer(number))}>
            {answer}
          </CommandButton>
        ))}
        <Failure of={answering} />
        {isAtEnd && <NextLesson story={story} />}
      </div>
    </section>
  );
}

/** Link to the next lesson, displayed when a lesson is complete. */
function NextLesson({ story: { lesson, session } }: { readonly story: Story }) {
  // The last lesson is followed by the strategy editor, so there is always a next link.
  const next = waysFor(session.api)[LESSONS.indexOf(lesson) + 1] as Way;
  return (
    <a class="main" href={next.href}>
      Next: {next.title}
    </a>
  );
}

interface Way {
  readonly title: string;
  readonly href: string;
  readonly lesson?: Lesson;
}

/** Returns links to all lessons, followed by a link to the strategy editor. */
function waysFor({ strategyEditor }: Api): readonly Way[] {
  const ways = LESSONS.map((lesson) => ({ title: lesson.title, href: linkTo(nameLesson(lesson)), lesson }));
  return [...ways, { title: 'Write your own strategy', href: strategyEditor }];
}

/** Displays the trials side by side, with the number of nodes reached and packets sent in each. */
function Results({ results }: { readonly results: readonly TrialResult[] }) {
  const most = Math.max(...results.map(({ datagrams }) => datagrams));
  return (
    <dl class="trials">
      {results.map(({ label, reached, nodes, datagrams }) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>
            <meter min={0} max={nodes} value={reached} aria-hidden="true" />
            {reached} of {nodes} reached
          </dd>
          <dd class="cost">
            <meter min={0} max={most} value={datagrams} aria-hidden="true" />
            {datagrams.toLocaleString('en')} packets
          </dd>
        </div>
      ))}
    </dl>
  );
}

/** Navigation bar with a numbered link to each lesson. */
export function LessonList({ api, shown }: { readonly api: Api; readonly shown: Lesson | undefined }) {
  return (
    <nav class="lessons" aria-label="Lessons">
      <span class="quiet">Lessons</span>
      {waysFor(api).map(({ title, href, lesson }, place) => {
        const isDone = lesson !== undefined && reachedLessons.value.includes(lesson.id);
        return (
          <a
            key={title}
            href={href}
            title={title}
            aria-current={lesson !== undefined && lesson === shown}
            class={isDone ? 'done' : ''}
          >
            {place + 1}
            <span class="unseen">
              : {title}
              {isDone && ', completed'}
            </span>
          </a>
        );
      })}
    </nav>
  );
}
