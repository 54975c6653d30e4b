// The state behind an open network view: the model, the watcher that updates the model, and the user's selection.

import { computed, type Signal, signal } from '@preact/signals';
import type { Network } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { type Api, describeError } from '../api/api.js';
import { isPageVisible, linkToNetwork } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { ClusterState } from './cluster/cluster-state.js';
import { type Diagnosis, diagnoseRumor, type Highlights } from './missing-rumor.js';
import { NetworkModel } from './model/network-model.js';
import { NetworkWatcher } from './model/network-watcher.js';
import type { TrackedRumor } from './model/rumors.js';
import { NetworkOutbox } from './network-outbox.js';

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
  /** The error or the notes that the server returned for the last request. It makes no claim about the network. */
  readonly statusText: Signal<string>;
  /** The words of a lesson's current text. The graph always labels the nodes with these names. */
  readonly mentionedWords = signal<readonly string[]>([]);
  /** Identifies the nodes that have an altered copy of a rumor. Set only by the lesson about a lying node. */
  readonly textComparison = signal<RumorTextComparison | undefined>(undefined);
  /** Whether the initial data has loaded. Stays true after a disconnect so that the view keeps the last known state. */
  readonly isLoaded = signal(false);
  /** The requests whose responses were lost, by the user's command. See `sendOnce` in commands.ts. */
  readonly unansweredRequests = new Map<string, unknown>();
  private openedOutbox: NetworkOutbox | undefined;
  private readonly stop = new AbortController();
  private readonly rumor = computed(() => this.findRumor());
  private readonly isExplaining = signal(false);
  private readonly diagnosed = computed(() => {
    const { model, displayedRumor: rumor } = this;
    void model.version.value; // Subscribe to the model, because a rumor changes in place.
    return this.isExplaining.value && rumor?.isComplete && model.isMissing(rumor)
      ? diagnoseRumor(model, rumor)
      : undefined;
  });

  constructor(
    readonly api: Api,
    /** Name of the network. */
    readonly name: string,
  ) {
    const { statusText = '', startsClock = false } = takeInitialView(name);
    this.statusText = signal(statusText);
    this.watcher = new NetworkWatcher(api, name, this.model, this.stop.signal, isPageVisible);
    let wasDisconnected = false;
    this.watcher.state.subscribe(({ kind }) => {
      // A result or an error from before a disconnect may no longer be true.
      if (kind === 'live' && wasDisconnected) {
        this.statusText.value = '';
        this.unansweredRequests.clear();
      }
      wasDisconnected = kind !== 'live' && this.isLoaded.value;
      this.isLoaded.value ||= kind === 'live';
    });
    this.isLoaded.subscribe((isLoaded) => void (isLoaded && startsClock && this.startClock()));
    void this.watcher.run();
  }

  /** The typed messages that have not been published yet. Available once `isLoaded` is true. */
  get outbox(): NetworkOutbox {
    return (this.openedOutbox ??= new NetworkOutbox(this.api, this.model, () => this.onPublished(), this.stop.signal));
  }

  /** The rumor whose spread is displayed: the selected rumor, or else the newest rumor at the displayed time. */
  get displayedRumor(): TrackedRumor | undefined {
    return this.rumor.value;
  }

  /** The reason why the displayed rumor is incomplete at the displayed time, if the user has asked for it. */
  get diagnosis(): Diagnosis | undefined {
    return this.diagnosed.value;
  }

  /** The nodes and links to highlight in the graph. */
  get highlights(): Highlights {
    return this.diagnosis ?? NO_HIGHLIGHTS;
  }

  /** Selects a rumor and explains why it is incomplete, until another rumor is selected. */
  explain(key: string): void {
    this.selectRumor(key);
    this.isExplaining.value = true;
  }

  /** Selects the rumor to display. Pass undefined to always display the newest rumor. */
  selectRumor(key: string | undefined): void {
    this.isExplaining.value = false;
    this.selection.rumor.value = key;
    this.model.rumors.pinnedKey = key;
  }

  /** Displays the newest rumor after the user has published a rumor. */
  onPublished(): void {
    this.statusText.value = '';
    this.selectRumor(undefined);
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
    const { rumors, now } = this.model;
    const chosen = this.selection.rumor.value;
    return (chosen === undefined ? undefined : rumors.find(chosen)) ?? rumors.newestAt(now);
  }
}

const NO_HIGHLIGHTS: Highlights = { nodes: new Set(), links: new Set() };

/** The selected node, link and rumor. Nodes are identified by index, and links and rumors by key. */
class Selection {
  readonly node = signal<number | undefined>(undefined);
  readonly link = signal<string | undefined>(undefined);
  /** Key of the selected rumor, or undefined to display the newest rumor. */
  readonly rumor = signal<string | undefined>(undefined);

  selectNode(node: number | undefined): void {
    this.node.value = node;
    this.link.value = undefined;
  }

  selectLink(link: string | undefined): void {
    this.selectNode(undefined);
    this.link.value = link;
  }
}

/** Initial state for the view of a newly created network. */
interface InitialView {
  /** Initial status text, for example notes about the network's creation. */
  readonly statusText?: string;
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
export function openNetwork(network: Network, initialView: InitialView, origin: string): void {
  initialViews.set(network.name, initialView);
  if (location.hash !== origin) return;
  areSidePanelsOpen.value = true;
  location.hash = linkToNetwork(network);
}

/** Returns and removes the initial view state that `openNetwork` stored for a network. */
function takeInitialView(name: string): InitialView {
  const initialView = initialViews.get(name) ?? {};
  initialViews.delete(name);
  return initialView;
}
