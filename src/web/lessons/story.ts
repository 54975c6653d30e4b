import { signal } from '@preact/signals';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import type { NetworkModel } from '../network/model/network-model.js';
import type { KnownTexts, NetworkSession } from '../network/session.js';

/** ms of its time that a network is given to show what it costs. */
const TRIAL = 5_000;

/**
 * A small network, told in steps of one or two sentences. Who watches guesses first what will happen: then the network shows it. Its nodes run the real
 * program.
 */
export interface Lesson {
  /** Part of the names of its networks. */
  readonly id: string;
  readonly title: string;
  /** ms of the network's time per ms: slow enough to see each datagram. */
  readonly speed: number;
  /** The last one stays. */
  readonly steps: readonly Step[];
  /** ms of the network's time that have passed when the lesson begins: what nodes have told one another in them is looked at. Then a press on a node accuses it. */
  readonly past?: number;
  /** The network file. */
  writeFile(seed: number): string;
}

export interface Step {
  readonly say: string | ((story: Story) => string);
  /** Answers to choose from, as buttons. */
  readonly answers?: readonly string[];
  /** What the page does in the network once an answer was chosen: its number. */
  readonly act?: (story: Story, answer: number) => Promise<unknown>;
  /** Whether the network has come so far that the next step begins. By default it does with the answer. */
  readonly isOver?: (story: Story) => boolean;
}

/** What a story needs of the network that it is told in. */
type StoryNetwork = Pick<NetworkSession, 'api' | 'name' | 'model' | 'shownRumor' | 'texts' | 'chooseRumor'>;

/** A network in which something was tried. */
interface Trial {
  readonly label: string;
  readonly file: string;
}

export interface TrialResult {
  readonly label: string;
  /** Nodes that got the message, of so many. */
  readonly reached: number;
  readonly nodes: number;
  readonly datagrams: number;
}

/** How far somebody has come in a lesson: the network decides, not clicks or time. */
export class Story {
  /** Numbers of the answers, by step. */
  private readonly answers: number[] = [];
  private readonly place = signal(0);
  private readonly accusedNode = signal<string | undefined>(undefined);
  private lies: KnownTexts[] = [];
  /** What was tried, side by side. */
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

  /** Who was accused last. */
  get accused(): string | undefined {
    return this.accusedNode.value;
  }

  /** The sentence that is shown now. */
  get words(): string {
    const { say } = this.step;
    return typeof say === 'string' ? say : say(this);
  }

  /** The answer to a step, as a sentence; empty where somebody else has answered, or before the page was loaded anew. */
  guess(place: number): string {
    const answer = this.lesson.steps[place]?.answers?.[this.answers[place] ?? -1];
    return answer === undefined ? '' : `Your answer: ${answer}. `;
  }

  /** Goes on as far as the network has come. To be called whenever it has changed. */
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

  /** Lets the network's time begin, once the page sees everything that happens in it. */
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

  /** Shows how a message spread that was changed on its way; after the last one the first. */
  private showLie(): void {
    const { session, lies, model } = this;
    const shown = session.texts.value?.rumor;
    const lie = lies[(lies.findIndex(({ rumor }) => rumor === shown) + 1) % lies.length];
    if (lie === undefined) return;
    session.texts.value = lie;
    session.chooseRumor(lie.rumor.key);
    model.playback.playFrom(lie.rumor.publishedAt, this.lesson.speed);
  }

  /** Plays networks one after the other, as fast as they can, and shows what came of each. */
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

  /** Asks all nodes for the texts that they hold, and shows the first message of which there are several. */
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
    this.lies.sort((a, b) => unevenness(a) - unevenness(b)); // most is seen where half of the nodes are misled
    this.showLie();
  }
}
