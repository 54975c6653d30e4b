import { useEffect } from 'preact/hooks';
import { fromDuration } from '../../../clients/typescript/src/durations.js';
import { type Api } from '../api/api.js';
import { linkTo } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { CommandButton, Failure, useCommand } from '../ui/controls.js';
import { LESSONS, nameLesson } from './lessons.js';
import type { Lesson, Story, TrialResult } from './story.js';

/** Ids of the lessons that were seen to their end in this browser. */
const reachedLessons = storedSignal('peerster.lessons', (kept): readonly string[] =>
  Array.isArray(kept) ? kept.filter((id) => typeof id === 'string') : [],
);

/** The sentence of the moment, and what it needs: one thing at a time. */
export function LessonCard({ story }: { readonly story: Story }) {
  const { lesson, model, step, results, isAtEnd } = story;
  const answering = useCommand(); // of all buttons: a step has one answer
  useEffect(() => story.look(), [story, model.now, model.version.value]);
  useEffect(() => void story.begin().catch(() => {}), [story, model.about.value]); // the next report of the standing time tries again
  const hasPast = fromDuration(model.about.value?.time) >= (lesson.past ?? Number.POSITIVE_INFINITY);
  useEffect(() => void (hasPast && story.findLies().catch(() => {})), [story, hasPast]); // the view says that the connection is lost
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

/** The way on from the end of a lesson. */
function NextLesson({ story: { lesson, session } }: { readonly story: Story }) {
  const next = waysFor(session.api)[LESSONS.indexOf(lesson) + 1] as Way; // there is one after the last lesson, too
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

/** To all lessons, and to what comes after them: a strategy of one's own. It is played in the page in one file, which servers have, too. */
function waysFor({ strategyEditor }: Api): readonly Way[] {
  const ways = LESSONS.map((lesson) => ({ title: lesson.title, href: linkTo(nameLesson(lesson)), lesson }));
  return [...ways, { title: 'Write your own strategy', href: strategyEditor }];
}

/** What was tried, side by side: how many nodes got the message, and what it cost. */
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

/** The ways to all lessons. */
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
