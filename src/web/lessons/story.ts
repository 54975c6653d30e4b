// The lesson types and `LessonRunner`, the state machine that steps through a lesson. A step ends when its `isComplete`
// condition holds for the network model or, if it has no condition, when the user answers.

import { signal } from '@preact/signals';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { KnownTexts, NetworkSession } from '../network/session.js';

/** Duration of each comparison trial in network time, in milliseconds. */
const TRIAL = 5_000;

/**
 * An interactive tutorial on a small network. The user predicts what will happen and then watches the result. The nodes
 * run the real protocol implementation.
 */
export interface Lesson {
  /** Identifier of the lesson, used in network names. */
  readonly id: string;
  readonly title: string;
  /** Ratio of network time to real time. Lessons run slowly enough that individual packets are visible. */
  readonly speed: number;
  /** The steps in order. The last step remains on screen when the lesson is complete. */
  readonly steps: readonly Step[];
  /**
   * Network time to simulate before the lesson starts, in milliseconds. If set, the lesson displays rumors that were
   * altered during that time, and clicking a node selects it as the suspect.
   */
  readonly past?: number;
  /** Returns the contents of the lesson's network file. */
  writeFile(seed: number): string;
}

/** One step of a lesson, consisting of a caption and an optional question. */
export interface Step {
  readonly say: string | ((story: Story) => string);
  /** Possible answers, displayed as buttons. */
  readonly answers?: readonly string[];
  /** Called with the index of the chosen answer. Typically sends a command to the network. */
  readonly act?: (story: Story, answer: number) => Promise<unknown>;
  /** Reports whether the lesson can advance to the next step. If omitted, the step ends when the user answers. */
  readonly isOver?: (story: Story) => boolean;
}

/** The subset of `NetworkSession` that a lesson uses. */
type StoryNetwork = Pick<NetworkSession, 'api' | 'name' | 'model' | 'shownRumor' | 'texts' | 'chooseRumor'>;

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
  readonly datagrams: number;
}

/** Tracks the user's progress through a lesson. Steps advance based on the state of the network, not on timers. */
export class Story {
  /** Index of the chosen answer for each step. */
  private readonly answers: number[] = [];
  private readonly place = signal(0);
  private readonly accusedNode = signal<string | undefined>(undefined);
  private lies: KnownTexts[] = [];
  /** Results of the comparison trials that have finished so far. */
  readonly results = signal<readonly TrialResult[]>([]);

  constructor(
    readonly lesson: Lesson,
    readonly session: StoryNetwork,
  ) {}

  get seed(): number {
    return Number(this.model.about.value?.seed);
  }

  get model(): NetworkModel {
    return this.session.model;
  }

  get step(): Step {
    return this.lesson.steps[this.place.value] as Step;
  }

  get isAtEnd(): boolean {
    return this.place.value === this.lesson.steps.length - 1;
  }

  /** Name of the node that the user most recently selected as the lying node. */
  get accused(): string | undefined {
    return this.accusedNode.value;
  }

  /** Caption of the current step. */
  get words(): string {
    const { say } = this.step;
    return typeof say === 'string' ? say : say(this);
  }

  /**
   * Returns a sentence that repeats the user's answer to a step. Returns an empty string if no answer is recorded, for
   * example after a page reload.
   */
  guess(place: number): string {
    const answer = this.lesson.steps[place]?.answers?.[this.answers[place] ?? -1];
    return answer === undefined ? '' : `Your answer: ${answer}. `;
  }

  /** Advances past all completed steps. Call this whenever the network model changes. */
  look(): void {
    while (this.model.isWatched && this.step.isOver?.(this) === true) this.place.value++;
  }

  async answer(number: number): Promise<void> {
    const { step, place } = this;
    this.answers[place.value] = number;
    await step.act?.(this, number);
    if (step.isOver === undefined) place.value++;
    this.look();
  }

  accuse(node: string): void {
    this.accusedNode.value = node;
    this.look();
  }

  /**
   * Starts the network's clock unless it has already been started. Call this after the UI has subscribed to events, so
   * that no events are missed.
   */
  async begin(): Promise<void> {
    const { api, name: network, model } = this.session;
    const { speed, past } = this.lesson;
    if (model.about.value?.speed !== 0 || fromDuration(model.about.value.time) !== 0) return;
    if (past !== undefined) await api.networks.advance({ network, duration: toDuration(past) });
    await api.networks.setSpeed({ network, speed });
  }

  speak(node: string): Promise<unknown> {
    const { api, name: network } = this.session;
    return api.node({ network, node }).sendMessage({ text: `hello from ${node}` });
  }

  heal(): Promise<unknown> {
    return this.session.api.networks.healFaults({ network: this.session.name });
  }

  /** Replays the spread of the next altered rumor, wrapping around after the last one. */
  private showLie(): void {
    const { session, lies, model } = this;
    const shown = session.texts.value?.rumor;
    const lie = lies[(lies.findIndex(({ rumor }) => rumor === shown) + 1) % lies.length];
    if (lie === undefined) return;
    session.texts.value = lie;
    session.chooseRumor(lie.rumor.key);
    model.playback.playFrom(lie.rumor.publishedAt, this.lesson.speed);
  }

  /** Runs the trials sequentially at maximum speed and appends each result to `results`. */
  async compare(trials: readonly Trial[]): Promise<void> {
    this.results.value = [];
    for (const trial of trials) this.results.value = [...this.results.value, await this.play(trial)];
  }

  private async play({ label, file }: Trial): Promise<TrialResult> {
    const { networks } = this.session.api;
    const made = await networks.createNetwork({
      seed: BigInt(this.seed),
      temporary: true,
      shape: { case: 'networkFile', value: file },
    });
    const network = made.network?.name ?? '';
    await networks.advance({ network, duration: toDuration(TRIAL) });
    const { report } = await networks.getReport({ network });
    await networks.deleteNetwork({ network });
    const { upNodeCount = 0, residue = 1, packets = [] } = report ?? {};
    const datagrams = packets.reduce((sum, kind) => sum + Number(kind.packetCount), 0);
    return { label, reached: Math.round(upNodeCount * (1 - residue)), nodes: upNodeCount, datagrams };
  }

  /**
   * Fetches every node's messages, finds the rumors whose text differs between nodes, and replays one of those rumors.
   */
  async findLies(): Promise<void> {
    const { api, name: network } = this.session;
    const { nodes, rumors } = this.model;
    const lists = await Promise.all(nodes.names.map((node) => api.node({ network, node }).listMessages({})));
    this.lies = rumors.newest.flatMap((rumor) => {
      const texts = lists.map(
        ({ messages }) => messages.find(({ origin, id }) => origin === rumor.origin && id === rumor.id)?.text,
      );
      const isTrue = new Map(
        texts.flatMap((text, node) =>
          text === undefined ? [] : [[node, text === texts[rumor.source ?? -1]] as const],
        ),
      );
      return rumor.source !== undefined && [...isTrue.values()].includes(false) ? [{ rumor, isTrue }] : [];
    });
    const unevenness = ({ isTrue }: KnownTexts): number =>
      Math.abs([...isTrue.values()].filter(Boolean).length - isTrue.size / 2);
    // The clearest examples come first: those in which about half of the nodes have an altered copy.
    this.lies.sort((a, b) => unevenness(a) - unevenness(b));
    this.showLie();
  }
}
