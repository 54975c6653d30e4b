// Components for lessons: the caption above the graph, the answer buttons, trial results and the link to the next lesson.

import { ArrowRight, GraduationCap } from 'lucide-preact';
import { useEffect } from 'preact/hooks';
import { linkTo } from '../route.js';
import { Badge, Callout } from '../ui/components.js';
import { CommandButton, CommandError, useCommand } from '../ui/controls.js';
import type { LessonRunner, TrialResult } from './lesson-runner.js';
import { LESSONS, lessonNetworkName } from './lessons.js';
import { recordProgress } from './progress.js';

/** Displays the caption, answer buttons and trial results for the current step of a lesson. */
export function LessonCard({ runner }: { readonly runner: LessonRunner }) {
  const { lesson, model, step, results, isFinished, choice, caption, session } = runner;
  const { answer: given, isRight, text = '' } = runner.feedback.value ?? {};
  const answering = useCommand(); // All buttons share one command so that only one answer is processed at a time.
  useEffect(() => runner.update(), [runner, model.now, model.version.value]);
  // If this fails, the next network status update triggers a retry.
  useEffect(() => void runner.start().catch(() => {}), [runner, model.info.value]);
  useEffect(() => void (session.mentionedWords.value = `${caption} ${text}`.split(/\W+/)), [session, caption, text]);
  const hasInitialTrace = model.isWatched && model.lastEventAt >= (lesson.initialTraceMs ?? Number.POSITIVE_INFINITY);
  const needsExample = hasInitialTrace && session.textComparison.value === undefined;
  // Errors are ignored because the connection banner reports a lost connection, and reconnecting triggers a retry.
  useEffect(() => void (needsExample && runner.showNextAlteredRumor().catch(() => {})), [runner, needsExample]);
  useEffect(() => {
    if (step !== lesson.steps[0]) recordProgress(lesson, isFinished ? 'completed' : 'started');
  }, [isFinished, lesson, step]);
  const isRuledOut = (answer: string) => choice.value !== undefined && choice.value !== answer;
  const choose = (answer: string) => answering.run(() => runner.answer(answer));
  return (
    <section class="caption lesson-card" aria-label={lesson.title}>
      {isFinished ? (
        <Badge tone="good">Lesson complete</Badge>
      ) : (
        <Badge tone="info" icon={GraduationCap}>
          Step {lesson.steps.indexOf(step) + 1} of {lesson.steps.length - 1}
        </Badge>
      )}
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
        {step.answers?.map((answer) => (
          <CommandButton key={answer} disabled={isRuledOut(answer)} onCommand={() => choose(answer)}>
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
