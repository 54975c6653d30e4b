// The state of the strategy editor: the code and its draft, the selected challenge and the latest run.

import { effect, signal } from '@preact/signals';
import { decodeReplay, encodeReplay } from '../network/replay.js';
import { STRATEGY_FRAGMENT } from '../route.js';
import { CHALLENGES, type Challenge } from './challenges.js';
import { deleteDraft, FIRST_DRAFT, findDefaultDraft, listDrafts, readDraft, saveEdit } from './drafts.js';
import type { EvaluationOutcome, StrategyError } from './evaluate.js';
import { evaluateInSandbox } from './sandbox.js';

/** The initial strategy in the editor. It forwards each rumor to one neighbor and does not reach every node. */
const DEFAULT_STRATEGY = `export default (node) => ({
  // Called once for each new message.
  onRumor(rumor, from) {
    node.send(rumor, node.randomPeer(from));
  },
});
`;

/** An explanation of where the code came from or where it is saved, or the error that prevented opening a link. */
type Notice = { readonly kind: 'shared' } | { readonly kind: 'copied'; readonly draft: number } | Error;

interface Run {
  readonly source: string;
  readonly challenge: Challenge;
  readonly outcome: EvaluationOutcome;
  readonly url?: string;
}

/** Holds a strategy and runs it. Changing the code or the challenge cancels a run that is in progress. */
export class Workspace {
  readonly source = signal(readDraft(findDefaultDraft()) ?? DEFAULT_STRATEGY);
  /** Number of the draft that the code belongs to. Undefined if the code came from a link and has not been edited. */
  readonly draft = signal<number | undefined>(findDefaultDraft());
  /** Name of the selected challenge. */
  readonly goal = signal(CHALLENGES[0].name);
  readonly notice = signal<Notice | undefined>(undefined);
  private readonly latest = signal<Run | undefined>(undefined);
  private stop = new AbortController();

  /** @param workerSource Source code of the worker that runs the strategy in the emulator. */
  constructor(private readonly workerSource: string) {}

  get challenge(): Challenge {
    return CHALLENGES.find(({ name }) => name === this.goal.value) ?? CHALLENGES[0];
  }

  /** The progress or result of the latest run, or undefined if that run was for another challenge. */
  get outcome(): EvaluationOutcome | undefined {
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

  /** Replaces the code and saves it in its draft, or in a new draft if saving would overwrite other code. */
  edit(source: string): void {
    if (source === this.source.value) return;
    const draft = saveEdit(this.draft.value, this.source.value, source);
    if (draft !== this.draft.value) this.notice.value = draft === FIRST_DRAFT ? undefined : { kind: 'copied', draft };
    this.draft.value = draft;
    this.source.value = source;
    this.updateUrl(draft);
  }

  openDraft(draft: number): void {
    this.notice.value = undefined;
    this.draft.value = draft;
    this.source.value = readDraft(draft) ?? DEFAULT_STRATEGY;
    this.updateUrl(draft);
  }

  /** Deletes a draft and opens one of the remaining drafts. */
  discard(draft: number): void {
    deleteDraft(draft);
    this.openDraft(findDefaultDraft());
  }

  /** Opens the draft or the shared strategy in a URL fragment. Does not run the code. */
  async openFragment(fragment: string): Promise<void> {
    if (!fragment.includes('='))
      return this.openDraft(Number(/\/([1-9]\d{0,8})$/.exec(fragment)?.[1] ?? findDefaultDraft()));
    try {
      const text = new TextDecoder().decode(await decodeReplay(fragment));
      if (location.hash !== fragment) return; // The user has edited the code or followed another link.
      const source = text.slice(1).replace(/\r\n?/g, '\n');
      this.goal.value = (CHALLENGES[Number(text[0])] ?? CHALLENGES[0]).name;
      this.source.value = source;
      // A run puts the user's own code in the URL, so a reload must find its draft again.
      this.draft.value = listDrafts().find((draft) => readDraft(draft) === source);
      this.notice.value = this.draft.value === undefined ? { kind: 'shared' } : undefined;
    } catch (error) {
      this.notice.value = error as Error;
    }
  }

  /** Puts a draft in the URL, so that reloading the page opens the same code. */
  private updateUrl(draft: number): void {
    const fragment = `${STRATEGY_FRAGMENT}/${draft}`;
    if (location.hash !== fragment) history.replaceState(null, '', fragment);
  }

  /** Selects a challenge, runs the code against it and stores both in the page's URL. */
  async run(challenge = this.challenge): Promise<void> {
    this.cancel();
    const { signal: stopped } = (this.stop = new AbortController());
    const source = this.source.value;
    const origin = location.hash;
    const show = (outcome: EvaluationOutcome): void => void (this.latest.value = { source, challenge, outcome });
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
    if (location.hash !== origin) return this.cancel();
    history.replaceState(null, '', link);
    this.latest.value = { source, challenge, outcome: result, url: location.href };
  }

  /** Stops the run that is in progress, if any. */
  cancel(): void {
    this.stop.abort();
    if (typeof this.latest.peek()?.outcome === 'number') this.latest.value = undefined;
  }
}
