// The lesson types and `LessonRunner`, the state machine that steps through a lesson. A step ends when its `isComplete`
// condition holds for the network model or, if it has no condition, when the user answers. Events can be late by any
// amount, so a condition that nothing has happened must use `NetworkWatcher.hasEventsUntil`.
//
// A question is about a network in which only the lesson acts. The page therefore locks its own controls until the lesson
// is complete. Other clients can still change the network, so the runner also compares the recorded actions with
// `Lesson.actions`. After any other action, it stops advancing and shows no verdict.

import { signal } from '@preact/signals';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import type { Api } from '../api/api.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { NetworkSession } from '../network/session.js';
import { listActions } from './observations.js';

/**
 * An interactive tutorial on a small network. The user predicts what will happen and then watches the result. The nodes
 * run the real protocol implementation.
 */
export interface Lesson {
  /** Identifier of the lesson, used in network names. */
  readonly id: string;
  readonly title: string;
  /** One or two sentences that describe the lesson on the Lessons page. */
  readonly summary: string;
  /** Ratio of network time to real time. Lessons run slowly enough that individual packets are visible. */
  readonly speed: number;
  /** The steps in order. The last step remains on screen when the lesson is complete. */
  readonly steps: readonly LessonStep[];
  /**
   * Network time to simulate before the lesson starts, in milliseconds. If set, the lesson shows the rumors that were
   * altered during that time, and the user clicks a node to guess which node altered them.
   */
  readonly initialTraceMs?: number;
  /** Whether the user may change the network before the lesson is complete. */
  readonly allowsChanges?: true;
  /**
   * The actions of the network file and of the steps, in order, as `listActions` names them. Omitted if no other action
   * can invalidate a verdict.
   */
  readonly actions?: readonly string[];
  /** Derives the network's seed from the seed in its name. By default, the two are equal. */
  readonly chooseSeed?: (api: Api, seed: number) => Promise<number>;
  /** Returns the contents of the lesson's network file. */
  networkFile(seed: number): string;
}

/** One step of a lesson, consisting of a caption and an optional question. */
export interface LessonStep {
  readonly caption: string | ((runner: LessonRunner) => string);
  /** Possible answers, displayed as buttons. */
  readonly answers?: readonly string[];
  /** Called when the user answers. Typically sends a command to the network. */
  readonly onAnswer?: (runner: LessonRunner) => Promise<unknown>;
  /** Reports whether the lesson can advance to the next step. If omitted, the step ends when the user answers. */
  readonly isComplete?: (runner: LessonRunner) => boolean;
  /** Resolves the most recent question, if it still applies. Called once, so later events cannot change the result. */
  readonly conclude?: (runner: LessonRunner) => Conclusion | undefined;
}

/** The answer that turned out to be right, and a description of what happened. */
type Conclusion = readonly [rightAnswer: string, text: string];

/** The subset of `NetworkSession` that a lesson uses. */
type LessonSession = Pick<
  NetworkSession,
  'api' | 'name' | 'model' | 'watcher' | 'textComparison' | 'mentionedWords' | 'selectRumor'
>;

/** The conclusion of a step, compared with the user's answer. */
interface Feedback {
  /** The user's answer. Undefined if the question was answered in another tab or browser. */
  readonly answer: string | undefined;
  readonly isRight: boolean;
  readonly text: string;
  /** Network time from which the conclusion holds, in milliseconds. */
  readonly since: number;
}

/** The result of one of several network configurations that a lesson runs for comparison. */
export interface TrialResult {
  readonly label: string;
  /** Number of nodes that received the message. */
  readonly reached: number;
  readonly nodes: number;
  readonly packetCount: number;
}

/** The part of a lesson's state that cannot be derived from its network. See `LessonRunner` for the fields. */
export interface LessonState {
  readonly stepIndex: number;
  readonly choice: string | undefined;
  readonly feedback: Feedback | undefined;
  readonly results: readonly TrialResult[];
}

/** Tracks the user's progress through a lesson. Steps advance based on the state of the network, not on timers. */
export class LessonRunner {
  /** The user's answer to the open question. In a lesson with an initial trace, the answer is the name of a node. */
  readonly choice = signal<string | undefined>(undefined);
  /** The conclusion of the previous step or of a wrong guess. */
  readonly feedback = signal<Feedback | undefined>(undefined);
  private readonly stepIndex = signal(0);
  /** The latest step whose answer has been sent, or undefined if sending it failed. */
  private readonly answeredStep = signal<LessonStep | undefined>(undefined);
  /** The attempt to start the clock, unless it has failed. */
  private starting: Promise<void> | undefined;
  /** Results of the comparison trials that have finished so far. */
  readonly results = signal<readonly TrialResult[]>([]);

  constructor(
    readonly lesson: Lesson,
    readonly session: LessonSession,
  ) {}

  get state(): LessonState {
    const { stepIndex, choice, feedback, results } = this;
    return { stepIndex: stepIndex.value, choice: choice.value, feedback: feedback.value, results: results.value };
  }

  restore({ stepIndex, choice, feedback, results }: LessonState): void {
    this.stepIndex.value = stepIndex;
    this.choice.value = choice;
    this.feedback.value = feedback;
    this.results.value = results;
  }

  get seed(): number {
    return Number(this.model.info.value?.seed);
  }

  get model(): NetworkModel {
    return this.session.model;
  }

  get step(): LessonStep {
    return this.lesson.steps[this.stepIndex.value] as LessonStep;
  }

  get isFinished(): boolean {
    return this.stepIndex.value === this.lesson.steps.length - 1;
  }

  /** Whether the network has been changed in a way that the lesson does not expect. */
  get isDisturbed(): boolean {
    const { actions } = this.lesson;
    return actions !== undefined && listActions(this.model).some((action, index) => action !== actions[index]);
  }

  /** Whether the page must not let the user change the network, except by answering. */
  get isLocked(): boolean {
    return !this.lesson.allowsChanges && !this.isFinished && !this.isDisturbed;
  }

  /** Whether a click on a node is a guess. */
  get isGuessing(): boolean {
    return this.lesson.initialTraceMs !== undefined && !this.isFinished;
  }

  /** Whether the current step's question has been answered. */
  get isAnswered(): boolean {
    return this.answeredStep.value === this.step;
  }

  /** The feedback, unless it lies ahead of the displayed time. Changes after the end of the lesson do not affect it. */
  get verdict(): Feedback | undefined {
    const { model } = this;
    const feedback = this.feedback.value;
    const isInFuture = !model.playback.isLive.value && model.now < (feedback?.since ?? 0);
    return isInFuture || (this.isDisturbed && !this.isFinished) ? undefined : feedback;
  }

  /** Caption of the current step. */
  get caption(): string {
    if (this.isDisturbed && !this.isFinished)
      return 'This network was changed outside the lesson, so the questions no longer apply.';
    const { caption } = this.step;
    return typeof caption === 'string' ? caption : caption(this);
  }

  /** Advances past all completed steps. Call this whenever the network model changes. */
  update(): void {
    if (!this.model.isWatched || this.isDisturbed) return;
    while (this.step.isComplete?.(this) === true) this.conclude(1, this.model.now);
  }

  /** Replaces the feedback with the conclusion of the current step, and advances by the given number of steps. */
  private conclude(steps: number, since = 0): void {
    const answer = this.choice.value;
    const conclusion = this.step.conclude?.(this);
    this.feedback.value = conclusion && { answer, isRight: answer === conclusion[0], text: conclusion[1], since };
    if (this.step.conclude !== undefined) this.choice.value = undefined;
    this.stepIndex.value += steps;
  }

  /** Answers the open question, unless it has been answered. A step with a single button has no question. */
  async answer(answer: string): Promise<void> {
    const { step } = this;
    if (this.isAnswered || !step.answers?.includes(answer)) return;
    this.feedback.value = undefined;
    if (step.answers.length > 1) {
      this.choice.value = answer;
      this.answeredStep.value = step;
      this.model.playback.goLive();
    }
    try {
      await this.start(); // An action must not precede the faults that the network file schedules at time 0.
      await step.onAnswer?.(this);
    } catch (error) {
      // Allow a retry, but keep the choice. If only the response was lost, the lesson continues with this answer.
      if (this.step === step) this.answeredStep.value = undefined;
      throw error;
    }
    if (step.isComplete === undefined) this.conclude(1);
  }

  selectSuspect(node: string): void {
    if (!this.isGuessing) return;
    this.choice.value = node;
    this.conclude(this.step.isComplete?.(this) === true ? 1 : 0);
  }

  /**
   * Starts the network's clock unless it has already been started, and continues a start that has failed halfway. Call
   * this after the UI has subscribed to events, so that no events are missed.
   */
  async start(): Promise<void> {
    const { api, name: network, model } = this.session;
    const { speed, initialTraceMs = 0 } = this.lesson;
    const remainingMs = initialTraceMs - fromDuration(model.info.value?.time);
    if (model.info.value?.speed !== 0 || remainingMs < 0) return;
    const startClock = async (): Promise<void> => {
      if (remainingMs > 0) await api.networks.advance({ network, duration: toDuration(remainingMs) });
      await api.networks.setSpeed({ network, speed });
    };
    // After a success, the model reports a stopped clock until the next poll, so only a failure allows a new attempt.
    this.starting ??= startClock().catch((error: unknown) => {
      this.starting = undefined;
      throw error;
    });
    await this.starting;
  }

  /** Publishes the lesson's rumor. The request ID makes a retry, or an answer in a second tab, publish nothing. */
  publishFrom(node: string): Promise<unknown> {
    const { api, name: network } = this.session;
    return api.node({ network, node }).sendMessage({ text: `hello from ${node}`, requestId: 'lesson' });
  }

  heal(): Promise<unknown> {
    return this.session.api.networks.healFaults({ network: this.session.name });
  }
}
