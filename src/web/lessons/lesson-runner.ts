// The lesson types and `LessonRunner`, the state machine that steps through a lesson. A step ends when its `isComplete`
// condition holds for the network model or, if it has no condition, when the user answers. Events can be late by any
// amount, so a condition that nothing has happened must use `NetworkWatcher.hasEventsUntil`.

import { signal } from '@preact/signals';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { originOf } from '../../text/origin.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { NetworkSession, RumorTextComparison } from '../network/session.js';

/** Duration of each comparison trial in network time, in milliseconds. */
const TRIAL_DURATION_MS = 5_000;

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

/** One of several network configurations that a lesson runs for comparison. */
interface Trial {
  readonly label: string;
  readonly file: string;
}

export interface TrialResult {
  readonly label: string;
  /** Number of nodes that received the message. */
  readonly reached: number;
  readonly nodes: number;
  readonly packetCount: number;
}

/** Tracks the user's progress through a lesson. Steps advance based on the state of the network, not on timers. */
export class LessonRunner {
  /** The user's answer to the open question. In a lesson with an initial trace, the answer is the name of a node. */
  readonly choice = signal<string | undefined>(undefined);
  /** The conclusion of the previous step or of a wrong guess. The answer is undefined after a page reload. */
  readonly feedback = signal<{ answer: string | undefined; isRight: boolean; text: string } | undefined>(undefined);
  private readonly stepIndex = signal(0);
  /** Results of the comparison trials that have finished so far. */
  readonly results = signal<readonly TrialResult[]>([]);

  constructor(
    readonly lesson: Lesson,
    readonly session: LessonSession,
  ) {}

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

  /** Caption of the current step. */
  get caption(): string {
    const { caption } = this.step;
    return typeof caption === 'string' ? caption : caption(this);
  }

  /** Advances past all completed steps. Call this whenever the network model changes. */
  update(): void {
    while (this.model.isWatched && this.step.isComplete?.(this) === true) this.conclude(1);
  }

  /** Replaces the feedback with the conclusion of the current step, and advances by the given number of steps. */
  private conclude(steps: number): void {
    const answer = this.choice.value;
    const conclusion = this.step.conclude?.(this);
    this.feedback.value = conclusion && { answer, isRight: answer === conclusion[0], text: conclusion[1] };
    if (this.step.conclude !== undefined) this.choice.value = undefined;
    this.stepIndex.value += steps;
  }

  /** Answers the open question, unless it has been answered. A step with a single button has no question. */
  async answer(answer: string): Promise<void> {
    const { step, choice } = this;
    if (choice.value !== undefined) return;
    if (step.answers?.length !== 1) choice.value = answer;
    await step.onAnswer?.(this).catch((error: unknown) => {
      choice.value = undefined;
      throw error;
    });
    if (step.isComplete === undefined) this.conclude(1);
  }

  selectSuspect(node: string): void {
    this.choice.value = node;
    if (!this.isFinished) this.conclude(this.step.isComplete?.(this) === true ? 1 : 0);
  }

  /**
   * Starts the network's clock unless it has already been started. Call this after the UI has subscribed to events, so
   * that no events are missed.
   */
  async start(): Promise<void> {
    const { api, name: network, model } = this.session;
    const { speed, initialTraceMs } = this.lesson;
    if (model.info.value?.speed !== 0 || fromDuration(model.info.value.time) !== 0) return;
    if (initialTraceMs !== undefined) await api.networks.advance({ network, duration: toDuration(initialTraceMs) });
    await api.networks.setSpeed({ network, speed });
  }

  publishFrom(node: string): Promise<unknown> {
    const { api, name: network } = this.session;
    return api.node({ network, node }).sendMessage({ text: `hello from ${node}` });
  }

  heal(): Promise<unknown> {
    return this.session.api.networks.healFaults({ network: this.session.name });
  }

  /** Replays the spread of the next altered rumor, wrapping around after the last one. */
  async showNextAlteredRumor(): Promise<void> {
    const { session, model } = this;
    const alteredRumors = await this.findAlteredRumors();
    const shown = session.textComparison.value?.rumor;
    const altered = alteredRumors[(alteredRumors.findIndex(({ rumor }) => rumor === shown) + 1) % alteredRumors.length];
    if (altered === undefined) return;
    session.textComparison.value = altered;
    session.selectRumor(altered.rumor.key);
    model.playback.playFrom(altered.rumor.publishedAt, this.lesson.speed);
  }

  /** Runs the trials sequentially at maximum speed and appends each result to `results`. */
  async compare(trials: readonly Trial[]): Promise<void> {
    this.results.value = [];
    for (const trial of trials) this.results.value = [...this.results.value, await this.runTrial(trial)];
  }

  private async runTrial({ label, file }: Trial): Promise<TrialResult> {
    const { networks } = this.session.api;
    const created = await networks.createNetwork({
      seed: BigInt(this.seed),
      temporary: true,
      shape: { case: 'networkFile', value: file },
    });
    const network = created.network?.name ?? '';
    await networks.advance({ network, duration: toDuration(TRIAL_DURATION_MS) });
    const { report } = await networks.getReport({ network });
    await networks.deleteNetwork({ network });
    const { upNodeCount = 0, residue = 1, packets = [] } = report ?? {};
    const datagrams = packets.reduce((sum, kind) => sum + Number(kind.packetCount), 0);
    return { label, reached: Math.round(upNodeCount * (1 - residue)), nodes: upNodeCount, packetCount: datagrams };
  }

  /** Fetches every node's messages and returns the rumors whose text differs between nodes. */
  private async findAlteredRumors(): Promise<readonly RumorTextComparison[]> {
    const { api, name: network } = this.session;
    const { nodes, rumors } = this.model;
    const lists = await Promise.all(nodes.names.map((node) => api.node({ network, node }).listMessages({})));
    // The model applies packet events at once, but queues deliveries until the next render. Wait for that queue, or the
    // rumors that were delivered last could be missing below.
    await this.model.enqueueUpdate(() => {});
    const altered = rumors.newest.flatMap((rumor) => {
      const texts = lists.map(
        ({ messages }) => messages.find((each) => originOf(each) === rumor.origin && each.id === rumor.id)?.text,
      );
      const isOriginal = new Map(
        texts.flatMap((text, node) =>
          text === undefined ? [] : [[node, text === texts[rumor.source ?? -1]] as const],
        ),
      );
      return rumor.source !== undefined && [...isOriginal.values()].includes(false) ? [{ rumor, isOriginal }] : [];
    });
    const unevenness = ({ isOriginal }: RumorTextComparison): number =>
      Math.abs([...isOriginal.values()].filter(Boolean).length - isOriginal.size / 2);
    // Show the clearest examples first. A rumor is clearest if about half of the nodes have an altered copy.
    return altered.sort((a, b) => unevenness(a) - unevenness(b));
  }
}
