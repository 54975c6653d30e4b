// The vocabulary of the clients' specification: what model.ts generates and driver.ts executes. Durations are in
// milliseconds.
//
// An item that a watch delivers is written as a label: the text of a message, `reset`, or `snapshot:VALUE` and
// `change:VALUE` for a member watch, where VALUE is the node's tag `value`. A read without an item reports `ENDED` or
// the reason of its error, such as `TIMED_OUT`.

/**
 * The labels of a message that `n2` has accepted, and of a snapshot from a flapping proxy. Real time decides where such
 * items appear, so the model does not predict them, and the driver reads past them.
 */
export const UNPREDICTED_LABELS: readonly unknown[] = ['peer', 'snapshot:flap'];

export interface Scenario {
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

/** The node `n1`, which all watches observe. */
export interface Setup {
  /** A process that the client starts, or a node of a network with this engine. */
  readonly target: 'standalone' | 'local' | 'emulated';
  /** Whether the node's log survives a restart. */
  readonly hasStorage: boolean;
  /** Whether a second node, `n2`, publishes the rumors and sends them again after `n1` has lost its log. */
  readonly hasPeer: boolean;
  /** How the flags of a standalone node spell port 0. */
  readonly anyPort: '0' | '00';
  /** Whether the harness's environment sets options of `peerster node`, which the node must ignore. */
  readonly hasShellOptions: boolean;
}

export type WatchKind = 'messages' | 'members' | 'network';

/**
 * How a proxy fails while its server is unreachable. It closes each connection, fails each call, holds each call until
 * the outage ends, or confirms each subscription and then fails it.
 */
export type Outage = 'drop' | 'reject' | 'stall' | 'flap';

export type LifecycleCall = 'kill' | 'restart' | 'close';

/** The results of concurrent lifecycle calls, each `OK` or the reason of an error, and the node's state afterward. */
export interface LifecycleOutcome {
  readonly results: readonly string[];
  readonly isRunning: boolean;
}

export interface WatchSettings {
  readonly kind: WatchKind;
  readonly timeout?: number | undefined;
  readonly advanceTime?: boolean | undefined;
  readonly fromBeginning?: boolean;
  /** Whether the watch's client is created from the variables of `n1`, as in a service. */
  readonly isFromEnv?: boolean;
}

interface Read {
  readonly watch: number;
  /** Whether the client reads as a loop does, which by default is a background read. */
  readonly isLoop: boolean;
  /** The virtual time that the step must advance. Unset in real time, and if a lost connection may delay the read. */
  readonly advances?: number | undefined;
  /** The maximum number of ListMessages and ListMembers calls. Unset if the number depends on real time. */
  readonly maxPolls?: number | undefined;
}

export type Step =
  // Steps that the client executes.
  | { readonly do: 'send'; readonly texts: readonly string[]; readonly as: 'rumors' | 'batch' | 'best-effort' }
  /** Opens a watch on its own connection, whose proxy delays the responses of streams and of polls. */
  | ({ readonly do: 'open'; readonly watch: number; readonly delays: Delays } & WatchSettings)
  /** Fails to open a watch with an invalid timeout. */
  | { readonly do: 'refuse'; readonly kind: WatchKind; readonly timeout: '-1' | 'NaN' }
  /** Reads items. If `retries` is set, they may be on their way, so a read that times out is repeated at once. */
  | ({ readonly do: 'read'; readonly items: readonly string[]; readonly retries: boolean } & Read)
  /** Makes `count` reads that time out. `takes` is the range of real time for each, unless the time is virtual. */
  | ({ readonly do: 'time-out'; readonly count: number; readonly takes?: readonly [number, number] | undefined } & Read)
  /**
   * Reads items from a paused node whose stream is backed up. Flow control decides after which item a read times out.
   * The node then resumes, and the remaining items must follow.
   */
  | { readonly do: 'read-backlog'; readonly watch: number; readonly items: readonly string[] }
  /** Reads until a read does not time out. That read must fail with this reason. */
  | { readonly do: 'fail-read'; readonly watch: number; readonly isLoop: boolean; readonly reason: string }
  /** Starts a read that waits during the following steps. */
  | { readonly do: 'begin-read'; readonly watch: number; readonly isLoop: boolean }
  | { readonly do: 'end-read'; readonly watch: number; readonly result: string }
  /** Stays idle after a loop has timed out, until the client has released the stream. */
  | { readonly do: 'release'; readonly watch: number }
  | { readonly do: 'close'; readonly watch: number; readonly what: 'watch' | 'client'; readonly subscriptions: number }
  /** Makes the calls concurrently. They start `stagger` milliseconds apart. */
  | {
      readonly do: 'control';
      readonly calls: readonly LifecycleCall[];
      readonly stagger: number | undefined;
      readonly legal: readonly LifecycleOutcome[];
    }
  | { readonly do: 'cancel-restart'; readonly after: number }
  /** Restarts a standalone node while another socket has its port. */
  | { readonly do: 'fail-restart' }
  /** Adds a peer to a standalone node. A restart must restore the peer, but not after the peer has been removed. */
  | { readonly do: 'readd-peer' }
  /** Joins a standalone node to a second node, which goes down. After a restart, the first node must find it again. */
  | { readonly do: 'rejoin' }
  /** Waits for the version vector of a node whose earlier epoch has the same IDs. The wait must time out. */
  | { readonly do: 'await-new-epoch' }
  /** Closes a second node just after it has accepted a batch. Its peer, the standalone `n1`, must receive all of it. */
  | { readonly do: 'hand-over' }
  /** Closes a second node that has a message and whose peer is down. The client must warn, and the call must succeed. */
  | { readonly do: 'fail-handover' }
  | { readonly do: 'change-harness'; readonly what: 'directory' | 'PEERSTER_PROGRAM' | 'PATH' | 'NODE_OPTIONS' }
  // Steps that the driver executes.
  /**
   * Waits until the watch has subscribed exactly `subscriptions` times, and until the client has received the items in
   * `streamed` on its current stream. Without `streamed`, waits until the client has seen the end of its stream.
   */
  | {
      readonly do: 'sync';
      readonly watch: number;
      readonly subscriptions: number;
      readonly streamed?: readonly string[] | undefined;
    }
  /** Breaks the watch's connection. An outage lasts until `restore`. */
  | { readonly do: 'cut'; readonly watch: number; readonly outage?: Outage | undefined }
  | { readonly do: 'restore'; readonly watch: number }
  /** Checks that a restarted standalone node has its original name and addresses, and this many rumors. */
  | { readonly do: 'identify'; readonly rumorCount: number }
  /** Causes more items than a client buffers. The texts or the values of the tag are `f0`, `f1` and so on. */
  | { readonly do: 'flood'; readonly kind: WatchKind; readonly count: number }
  | { readonly do: 'tag'; readonly value: string }
  | { readonly do: 'pause' | 'resume' | 'converge' | 'remove-node' | 'delete-network' }
  /** Slows the clock down to real time, so that the poll of a foreground wait stays pending. */
  | { readonly do: 'slow-clock' }
  /** Waits until the watch has a pending poll, or until it has none. */
  | { readonly do: 'await-poll'; readonly watch: number; readonly isPending: boolean }
  /** Lets real time or virtual time pass. */
  | { readonly do: 'wait' | 'advance'; readonly ms: number }
  /** Schedules the node's recovery, a rumor, or both in virtual time. */
  | {
      readonly do: 'schedule';
      readonly after: number;
      readonly recovery: 'restart' | 'resume' | undefined;
      readonly text: string | undefined;
    };

export interface Delays {
  readonly stream: number;
  readonly poll: number;
}
