import { computed, type Signal, signal } from '@preact/signals';
import type { Api } from '../api/api.js';
import { isPageSeen, linkTo } from '../route.js';
import { storedSignal } from '../ui/browser.js';
import { NetworkFollower } from './model/follow-network.js';
import { NetworkModel } from './model/network-model.js';
import type { RumorRecord } from './model/rumors.js';

/** Whether panels, times and forms stand beside the picture. */
export const areToolsOpen = storedSignal('peerster.tools', (kept) => kept === true);

/** Of the nodes that hold a rumor: whether each holds what its source has written. */
export interface KnownTexts {
  readonly rumor: RumorRecord;
  readonly isTrue: ReadonlyMap<number, boolean>;
}

/** A network that the page shows: what is known of it, what the user looks at, and the connection to its server. */
export class NetworkSession {
  readonly model = new NetworkModel();
  readonly selection = new Selection();
  readonly follower: NetworkFollower;
  /** What the last command did, in sentences; at first how the network came about. */
  readonly effect: Signal<string>;
  /** Whether the page shows what is missing anywhere, and why. */
  readonly isExplained: Signal<boolean>;
  /** Undefined where texts cannot differ. */
  readonly texts = signal<KnownTexts | undefined>(undefined);
  /** Whether everything is known that the view shows. Before that it shows nothing; after a lost connection the last that was known. */
  readonly isKnown = signal(false);
  private readonly stop = new AbortController();
  private readonly rumor = computed(() => this.findRumor());

  constructor(
    readonly api: Api,
    /** Of the network. */
    readonly name: string,
  ) {
    const { words, explains } = takeOpening(name);
    this.effect = signal(words);
    this.isExplained = signal(explains);
    this.follower = new NetworkFollower(api, name, this.model, this.stop.signal, isPageSeen);
    this.follower.state.subscribe(({ kind }) => void (this.isKnown.value ||= kind === 'live'));
    void this.follower.follow();
  }

  /** The rumor whose way is shown: the chosen one, or the newest at the shown time. */
  get shownRumor(): RumorRecord | undefined {
    return this.rumor.value;
  }

  /** Shows the way of a rumor; of none: that of the newest, whichever it is. */
  chooseRumor(key: string | undefined): void {
    this.selection.rumor.value = key;
    this.model.rumors.kept = key;
  }

  close(): void {
    this.stop.abort();
  }

  private findRumor(): RumorRecord | undefined {
    const { rumors, playback, version } = this.model;
    void version.value; // there may be new ones
    const chosen = this.selection.rumor.value;
    return (chosen === undefined ? undefined : rumors.find(chosen)) ?? rumors.newestAt(playback.shown.value);
  }
}

/** Nodes by number and links by key. */
export interface Marked {
  readonly nodes: ReadonlySet<number>;
  readonly links: ReadonlySet<string>;
}

const NOTHING: Marked = { nodes: new Set(), links: new Set() };

/** What the user looks at in a network. Nodes are numbers, links and rumors keys. */
class Selection {
  readonly node = signal<number | undefined>(undefined);
  readonly link = signal<string | undefined>(undefined);
  /** Undefined: the newest rumor, whichever that is. */
  readonly rumor = signal<string | undefined>(undefined);
  /** Nodes and links that an explanation speaks of. */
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

/** How the view of a network begins. */
interface Opening {
  /** How the network came about. */
  readonly words: string;
  /** Whether it shows at once what is missing, and why. */
  readonly explains: boolean;
}

const openings = new Map<string, Opening>();

/** Leads to a network that the user has made, where `words` say how it came about. */
export function openNetwork(name: string, words = '', explains = false): void {
  openings.set(name, { words, explains });
  areToolsOpen.value = true;
  location.hash = linkTo(name);
}

/** The opening of a network's view, once. */
function takeOpening(name: string): Opening {
  const opening = openings.get(name) ?? { words: '', explains: false };
  openings.delete(name);
  return opening;
}
