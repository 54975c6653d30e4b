// The state behind an open network view: the model, the watcher that updates the model, and the user's selection.

import { computed, type Signal, signal } from '@preact/signals';
import type { Api } from '../api/api.js';
import { isPageSeen, linkTo } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { NetworkFollower } from './model/follow-network.js';
import { NetworkModel } from './model/network-model.js';
import type { RumorRecord } from './model/rumors.js';

/** Whether the side panels and the timeline are displayed. Persisted in local storage. */
export const areToolsOpen = storedSignal('peerster.tools', (kept) => kept === true);

/** Records, for each node that has a rumor, whether the node's copy matches the text that the origin published. */
export interface KnownTexts {
  readonly rumor: RumorRecord;
  readonly isTrue: ReadonlyMap<number, boolean>;
}

/** An open network in the web UI, consisting of its model, the user's selection and the connection to the server. */
export class NetworkSession {
  readonly model = new NetworkModel();
  readonly selection = new Selection();
  readonly follower: NetworkFollower;
  /** Description of the last command's result. Initially contains any notes about the network's creation. */
  readonly effect: Signal<string>;
  /** Whether the explanation of missing rumors is open. */
  readonly isExplained: Signal<boolean>;
  /** Identifies the nodes that have an altered copy of a rumor. Set only by the lesson about a lying node. */
  readonly texts = signal<KnownTexts | undefined>(undefined);
  /** Whether the initial data has loaded. Stays true after a disconnect so that the view keeps the last known state. */
  readonly isKnown = signal(false);
  private readonly stop = new AbortController();
  private readonly rumor = computed(() => this.findRumor());

  constructor(
    readonly api: Api,
    /** Name of the network. */
    readonly name: string,
  ) {
    const { words, explains } = takeOpening(name);
    this.effect = signal(words);
    this.isExplained = signal(explains);
    this.follower = new NetworkFollower(api, name, this.model, this.stop.signal, isPageSeen);
    this.follower.state.subscribe(({ kind }) => void (this.isKnown.value ||= kind === 'live'));
    void this.follower.follow();
  }

  /** The rumor whose spread is displayed: the selected rumor, or else the newest rumor at the displayed time. */
  get shownRumor(): RumorRecord | undefined {
    return this.rumor.value;
  }

  /** Selects the rumor to display. Pass undefined to always display the newest rumor. */
  chooseRumor(key: string | undefined): void {
    this.selection.rumor.value = key;
    this.model.rumors.kept = key;
  }

  close(): void {
    this.stop.abort();
  }

  private findRumor(): RumorRecord | undefined {
    const { rumors, playback, version } = this.model;
    void version.value; // Subscribe to the model so that new rumors are picked up.
    const chosen = this.selection.rumor.value;
    return (chosen === undefined ? undefined : rumors.find(chosen)) ?? rumors.newestAt(playback.shown.value);
  }
}

/** The node indexes and link keys to highlight in the graph. */
export interface Marked {
  readonly nodes: ReadonlySet<number>;
  readonly links: ReadonlySet<string>;
}

const NOTHING: Marked = { nodes: new Set(), links: new Set() };

/** The selected node, link and rumor. Nodes are identified by index, and links and rumors by key. */
class Selection {
  readonly node = signal<number | undefined>(undefined);
  readonly link = signal<string | undefined>(undefined);
  /** Key of the selected rumor, or undefined to display the newest rumor. */
  readonly rumor = signal<string | undefined>(undefined);
  /** The nodes and links that the explanation of missing rumors highlights. */
  readonly marked = signal(NOTHING);

  selectNode(node: number | undefined): void {
    this.node.value = node;
    this.link.value = undefined;
    this.unmark();
  }

  selectLink(link: string | undefined): void {
    this.selectNode(undefined);
    this.link.value = link;
  }

  unmark(): void {
    this.marked.value = NOTHING;
  }
}

/** Initial state for the view of a newly created network. */
interface Opening {
  /** Initial status text, for example notes about the network's creation. */
  readonly words: string;
  /** Whether to open the explanation of missing rumors immediately. */
  readonly explains: boolean;
}

const openings = new Map<string, Opening>();

/** Navigates to a newly created network, opens the tools and sets the initial status text. */
export function openNetwork(name: string, words = '', explains = false): void {
  openings.set(name, { words, explains });
  areToolsOpen.value = true;
  location.hash = linkTo(name);
}

/** Returns and removes the initial view state that `openNetwork` stored for a network. */
function takeOpening(name: string): Opening {
  const opening = openings.get(name) ?? { words: '', explains: false };
  openings.delete(name);
  return opening;
}
