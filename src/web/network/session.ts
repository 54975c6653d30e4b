// The state behind an open network view: the model, the watcher that updates the model, and the user's selection.

import { computed, type Signal, signal } from '@preact/signals';
import { type Api, describeError } from '../api/api.js';
import { isPageVisible, linkTo } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { ClusterState } from './cluster/cluster-state.js';
import { NetworkModel } from './model/network-model.js';
import { NetworkWatcher } from './model/network-watcher.js';
import type { TrackedRumor } from './model/rumors.js';
import type { ReplayResult } from './replay.js';

/** Whether the side panels and the timeline are displayed. Persisted in local storage. */
export const areSidePanelsOpen = storedSignal('peerster.tools', (stored) => stored === true);

/** Records, for each node that has a rumor, whether the node's copy matches the text that the origin published. */
export interface RumorTextComparison {
  readonly rumor: TrackedRumor;
  readonly isOriginal: ReadonlyMap<number, boolean>;
}

/** An open network in the web UI, consisting of its model, the user's selection and the connection to the server. */
export class NetworkSession {
  readonly model = new NetworkModel();
  readonly cluster = new ClusterState(this.model);
  readonly selection = new Selection();
  readonly watcher: NetworkWatcher;
  /** Description of the last command's result. Initially contains any notes about the network's creation. */
  readonly statusText: Signal<string>;
  readonly replayFailure: ReplayResult['failure'];
  /** The words of a lesson's current text. The graph always labels the nodes with these names. */
  readonly mentionedWords = signal<readonly string[]>([]);
  /** Whether the explanation of missing rumors is open. */
  readonly isExplanationOpen: Signal<boolean>;
  /** Identifies the nodes that have an altered copy of a rumor. Set only by the lesson about a lying node. */
  readonly textComparison = signal<RumorTextComparison | undefined>(undefined);
  /** Whether the initial data has loaded. Stays true after a disconnect so that the view keeps the last known state. */
  readonly isLoaded = signal(false);
  private readonly stop = new AbortController();
  private readonly rumor = computed(() => this.findRumor());

  constructor(
    readonly api: Api,
    /** Name of the network. */
    readonly name: string,
  ) {
    const { statusText = '', showsExplanation = false, startsClock = false, failure } = takeInitialView(name);
    this.replayFailure = failure;
    this.statusText = signal(statusText);
    this.isExplanationOpen = signal(showsExplanation);
    this.watcher = new NetworkWatcher(api, name, this.model, this.stop.signal, isPageVisible);
    let wasDisconnected = false;
    this.watcher.state.subscribe(({ kind }) => {
      // A result or an error from before a disconnect may no longer be true.
      if (kind === 'live' && wasDisconnected) this.statusText.value = '';
      wasDisconnected = kind !== 'live' && this.isLoaded.value;
      this.isLoaded.value ||= kind === 'live';
    });
    this.isLoaded.subscribe((isLoaded) => void (isLoaded && startsClock && this.startClock()));
    void this.watcher.run();
  }

  /** The rumor whose spread is displayed: the selected rumor, or else the newest rumor at the displayed time. */
  get displayedRumor(): TrackedRumor | undefined {
    return this.rumor.value;
  }

  /** Selects the rumor to display. Pass undefined to always display the newest rumor. */
  selectRumor(key: string | undefined): void {
    this.selection.rumor.value = key;
    this.model.rumors.pinnedKey = key;
  }

  close(): void {
    this.stop.abort();
  }

  private async startClock(): Promise<void> {
    try {
      await this.api.networks.setSpeed({ network: this.name, speed: 1 });
    } catch (error) {
      this.statusText.value = describeError(error);
    }
  }

  private findRumor(): TrackedRumor | undefined {
    const { rumors, playback, version } = this.model;
    void version.value; // Subscribe to the model so that new rumors are picked up.
    const chosen = this.selection.rumor.value;
    return (chosen === undefined ? undefined : rumors.find(chosen)) ?? rumors.newestAt(playback.displayedTime.value);
  }
}

/** The node indexes and link keys to highlight in the graph. */
export interface Highlights {
  readonly nodes: ReadonlySet<number>;
  readonly links: ReadonlySet<string>;
}

const NO_HIGHLIGHTS: Highlights = { nodes: new Set(), links: new Set() };

/** The selected node, link and rumor. Nodes are identified by index, and links and rumors by key. */
class Selection {
  readonly node = signal<number | undefined>(undefined);
  readonly link = signal<string | undefined>(undefined);
  /** Key of the selected rumor, or undefined to display the newest rumor. */
  readonly rumor = signal<string | undefined>(undefined);
  /** The nodes and links to highlight while the UI explains why rumors are missing. */
  readonly highlights = signal(NO_HIGHLIGHTS);

  selectNode(node: number | undefined): void {
    this.node.value = node;
    this.link.value = undefined;
    this.clearHighlights();
  }

  selectLink(link: string | undefined): void {
    this.selectNode(undefined);
    this.link.value = link;
  }

  clearHighlights(): void {
    this.highlights.value = NO_HIGHLIGHTS;
  }
}

/** Initial state for the view of a newly created network. */
interface InitialView {
  /** Initial status text, for example notes about the network's creation. */
  readonly statusText?: string;
  readonly failure?: ReplayResult['failure'];
  /** Whether to open the explanation of missing rumors immediately. */
  readonly showsExplanation?: boolean;
  /**
   * Whether to start virtual time after the view has loaded. A large network keeps the emulator busy, so starting the
   * clock earlier would delay each of the calls that load the view.
   */
  readonly startsClock?: boolean;
}

const initialViews = new Map<string, InitialView>();

/**
 * Sets the initial state of a newly created network's view, navigates to that view and opens the side panels.
 *
 * @param origin URL fragment of the page that requested the network. If the user has left that page in the meantime,
 *   the current page stays open, and the initial state applies when the user opens the network.
 */
export function openNetwork(name: string, initialView: InitialView, origin: string): void {
  initialViews.set(name, initialView);
  if (location.hash !== origin) return;
  areSidePanelsOpen.value = true;
  location.hash = linkTo(name);
}

/** Returns and removes the initial view state that `openNetwork` stored for a network. */
function takeInitialView(name: string): InitialView {
  const initialView = initialViews.get(name) ?? {};
  initialViews.delete(name);
  return initialView;
}
