// The state of the strategy editor: the code, the selected challenge and the latest run.

import { effect, signal } from '@preact/signals';
import { decodeReplay, encodeReplay } from '../network/replay.js';
import { STRATEGY_FRAGMENT } from '../route.js';
import { readStored, writeStored } from '../ui/browser.js';
import { CHALLENGES, type Challenge } from './challenges.js';
import type { EvaluationMessage, StrategyError } from './evaluate.js';
import { evaluateInSandbox } from './sandbox.js';

/** The initial strategy in the editor. It forwards each rumor to one neighbor and does not reach every node. */
const DEFAULT_STRATEGY = `export default (node) => ({
  // Called once for each new message.
  onRumor(rumor, from) {
    node.send(rumor, node.randomPeer(from));
  },
});
`;

/** Key in local storage under which the code is kept, so that it survives navigation to another view. */
const DRAFT_KEY = 'peerster.strategy';

interface Run {
  readonly source: string;
  readonly challenge: Challenge;
  readonly outcome: EvaluationMessage;
  readonly url?: string;
}

/** Holds a strategy and runs it. Changing the code or the challenge cancels a run that is in progress. */
export class Workspace {
  readonly source = signal(readDraft());
  /** Name of the selected challenge. */
  readonly goal = signal(CHALLENGES[0].name);
  /** The result of opening a shared link. Undefined if there was no link. */
  readonly link = signal<'loaded' | Error | undefined>(undefined);
  private readonly latest = signal<Run | undefined>(undefined);
  private stop = new AbortController();

  /** @param workerSource Source code of the worker that runs the strategy in the emulator. */
  constructor(private readonly workerSource: string) {}

  get challenge(): Challenge {
    return CHALLENGES.find(({ name }) => name === this.goal.value) ?? CHALLENGES[0];
  }

  /** The progress or result of the latest run, or undefined if that run was for another challenge. */
  get outcome(): EvaluationMessage | undefined {
    return this.latest.value?.challenge === this.challenge ? this.latest.value.outcome : undefined;
  }

  /** URL that loads the code and the challenge of the latest run, if that run has finished. */
  get url(): string | undefined {
    return this.latest.value?.url;
  }

  /** Whether the code has changed since the run that produced `outcome`. */
  get isOutdated(): boolean {
    return this.outcome !== undefined && this.latest.value?.source !== this.source.value;
  }

  /** The error with which the current code failed, if any. */
  get error(): StrategyError | undefined {
    const { outcome } = this;
    return typeof outcome === 'object' && 'message' in outcome && !this.isOutdated ? outcome : undefined;
  }

  /** Replaces the code and saves it in local storage. */
  edit(source: string): void {
    if (source === this.source.value) return;
    this.source.value = source;
    writeStored(DRAFT_KEY, source);
    // Otherwise, reloading the page would replace the edited code with the code in the URL.
    if (location.hash !== STRATEGY_FRAGMENT) history.replaceState(null, '', STRATEGY_FRAGMENT);
  }

  /** Loads the challenge and the code from a URL fragment, if it contains any. Does not run the code. */
  async openLink(fragment: string): Promise<void> {
    this.link.value = undefined;
    if (!fragment.includes('=')) return;
    try {
      const text = new TextDecoder().decode(await decodeReplay(fragment));
      if (location.hash !== fragment) return; // The user has edited the code or followed another link.
      const source = text.slice(1).replace(/\r\n?/g, '\n');
      this.goal.value = (CHALLENGES[Number(text[0])] ?? CHALLENGES[0]).name;
      this.source.value = source;
      if (source !== readDraft()) this.link.value = 'loaded';
    } catch (error) {
      this.link.value = error as Error;
    }
  }

  /** Selects a challenge, runs the code against it and stores both in the page's URL. */
  async run(challenge = this.challenge): Promise<void> {
    this.cancel();
    const { signal: stopped } = (this.stop = new AbortController());
    const source = this.source.value;
    const origin = location.hash;
    const show = (outcome: EvaluationMessage): void => void (this.latest.value = { source, challenge, outcome });
    this.goal.value = challenge.name;
    show(0);
    const dispose = effect(() => {
      if (this.source.value !== source || this.challenge !== challenge) this.cancel();
    });
    const shared = new TextEncoder().encode(`${CHALLENGES.indexOf(challenge)}${source}`);
    const evaluation = evaluateInSandbox(this.workerSource, source, challenge, show, stopped);
    const result = await evaluation.catch((error: unknown) => ({ message: String(error) }));
    const link = await encodeReplay(shared, `${STRATEGY_FRAGMENT}=`).finally(dispose);
    if (stopped.aborted) return;
    // If the user has followed a link during the run, the URL has already changed, but the editor cancels the run only
    // when it is unmounted. Stop here, or the link to the result would overwrite the new URL.
    if (location.hash !== origin && location.hash !== STRATEGY_FRAGMENT) return this.cancel();
    history.replaceState(null, '', link);
    this.latest.value = { source, challenge, outcome: result, url: location.href };
  }

  /** Stops the run that is in progress, if any. */
  cancel(): void {
    this.stop.abort();
    if (typeof this.latest.peek()?.outcome === 'number') this.latest.value = undefined;
  }
}

function readDraft(): string {
  const draft = readStored(DRAFT_KEY);
  return typeof draft === 'string' && draft.trim() !== '' ? draft : DEFAULT_STRATEGY;
}
