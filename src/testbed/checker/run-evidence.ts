// The records from which the verdict of a run is formed. See "What PASS requires" in docs/concepts/outcomes.md.
//
// The final state of a network cannot show that a run was correct, because a node that is down, a message that was never
// sent and an action that never ran all drop out of that state. `RunEvidence` records such events when they happen.
//
// Invariant: no crash, pause, restart or removal of a node erases a record that contributes to the verdict.

import { PeersterError } from '../../core/protocol/errors.js';
import type { Engine } from '../engines/engine.js';
import type { ExternalNode } from '../engines/foreign-nodes/external-node.js';
import type { NetworkObserver, NodeStateChange } from '../engines/network-observer.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { Scenario } from '../scenario/scenario.js';
import type { UnsentMessage, Uptime } from './expected-deliveries.js';
import type { RunFindings } from './result.js';
import { StartedActions } from './started-actions.js';

/**
 * Time for which the report of a delivery may lag behind the delivery on real sockets, in milliseconds. Some external
 * nodes are polled for their messages, so a node that stops takes its most recent deliveries with it.
 */
const MAX_REPORT_LAG_MS = 200;

const ALWAYS_UP: readonly Uptime[] = [{ since: 0, until: Infinity, isResumed: false }];

/** The finding that an error counts as. */
type ErrorKind = 'crashes' | 'failures' | 'scheduleProblems';

/** An exit that the run has not caused. */
interface UnexpectedExit {
  readonly node: number;
  /** Network time, in milliseconds. */
  readonly at: number;
  /** The node's name, the cause and the last output. */
  readonly description: string;
  /** Whether the program exited or timed out while it was starting. The start's error then represents the exit. */
  readonly isFailedStart: boolean;
}

/** Records the exits, failed actions, unsent messages and uptimes of one run. */
export class RunEvidence implements NetworkObserver {
  readonly started: StartedActions;
  /** The error of the first scheduled action that failed. */
  firstActionError: Error | undefined;
  /** The unexpected exits, in chronological order. */
  readonly exits: UnexpectedExit[] = [];
  /** The failures of the nodes that are still down because of them. Only waits read this map, and not the verdict. */
  private readonly currentFailures = new Map<number, string>();
  /** The first error of each kind. Later errors are usually its consequences. */
  private readonly errors = new Map<ErrorKind, Error>();
  /** The periods in which each node has been running. No entry means `ALWAYS_UP`. */
  private readonly uptimes = new Map<number, Uptime[]>();
  private readonly externalNodes = new Set<number>();
  private wasKilled = false;
  private unfinishedSchedule: string | undefined;

  constructor(
    private readonly engine: Engine,
    faults: ActiveFaults,
    private readonly scenario: Scenario,
  ) {
    this.started = new StartedActions(engine, faults);
    for (const node of engine.names.keys()) {
      this.addNode(node);
      if (engine.state(node) !== 'up') this.uptimes.set(node, []);
      if (engine.state(node) === 'down') this.recordExit(node);
    }
    engine.observe(this);
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    if (change === 'added') this.addNode(node);
    this.currentFailures.delete(node);
    if (change === 'crashed') this.recordExit(node);
    if (change === 'crashed' || change === 'paused' || change === 'removed') return this.recordStop(at, node);
    const uptimes = this.uptimes.get(node) ?? [];
    this.uptimes.set(node, uptimes);
    uptimes.push({ since: at, until: Infinity, isResumed: change === 'resumed' });
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    if (!isUp) return;
    for (const node of [a, b])
      for (const message of this.engine.instance(node).external?.inferredState.listUnsent() ?? []) message.dueAt ??= at;
  }

  onStartFailed(node: number, error: PeersterError): void {
    if (this.engine.state(node) === 'down') this.currentFailures.set(node, error.message);
    this.exits.push({ node, at: this.engine.time.now, description: error.message, isFailedStart: true });
    this.recordError(error);
  }

  onLateCrash(node: number): void {
    this.recordExit(node);
  }

  /** Records that an action of the timeline or the workload has failed, unless an injected disk fault is the cause. */
  recordActionError(error: Error): void {
    if (isInjectedDiskFailure(error, this.engine, this.scenario)) return;
    this.firstActionError ??= error;
    this.recordError(error);
  }

  /** Records why the schedule had not been carried out when the run ended. The first reason is kept. */
  recordUnfinishedSchedule(reason: string): void {
    this.unfinishedSchedule ??= reason;
  }

  /** The failures of the nodes that are down because they exited by themselves or could not start, by node index. */
  get failedNodes(): ReadonlyMap<number, string> {
    return this.currentFailures;
  }

  /** Whether a program has exited by itself, or has failed an action. */
  get hasProgramFailed(): boolean {
    return this.exits.length > 0 || this.errors.has('crashes') || this.errors.has('failures');
  }

  /** Returns the periods in which a node has been running. */
  readonly uptimesOf = (node: number): readonly Uptime[] => {
    const uptimes = this.uptimes.get(node) ?? ALWAYS_UP;
    // On real sockets, a node that is still starting or has failed to start is not up, although no observer has been
    // notified. Drop its open uptime, so that the assertions do not expect deliveries at that node.
    return this.engine.state(node) === 'up' ? uptimes : uptimes.filter(({ until }) => until < Infinity);
  };

  /** Time for which the report of a delivery may lag behind the delivery, in milliseconds. */
  get reportLagMs(): number {
    return this.engine.time.isVirtual ? 0 : MAX_REPORT_LAG_MS;
  }

  /** Returns the messages that external nodes have accepted but not sent, including those of earlier instances. */
  listUnsent(): UnsentMessage[] {
    return [...this.externalNodes].flatMap((node) => {
      const state = this.engine.instance(node).external?.inferredState;
      return (state?.listUnsent() ?? []).map((submission) => ({ node, submission, id: state?.idOf(submission.text) }));
    });
  }

  /** Returns a running node that has yet to send an accepted message, and that has a neighbor to send it to. */
  findSendingNode(): number | undefined {
    const { engine } = this;
    return [...this.externalNodes].find(
      (node) =>
        engine.state(node) === 'up' &&
        engine.instance(node).external?.inferredState.hasUnsent &&
        engine.neighbors(node).size > 0,
    );
  }

  /** Returns the running external nodes. */
  listRunningPrograms(): ExternalNode[] {
    const { engine } = this;
    const running = [...this.externalNodes].filter((node) => engine.state(node) === 'up');
    return running.flatMap((node) => engine.instance(node).external ?? []);
  }

  /** Returns the findings for `computeResult`. */
  findings(): RunFindings {
    // A harness receives the error of an overdue message from SendMessage, and may have ignored it.
    const overdue = this.listUnsent().find(({ submission }) => submission.error !== undefined)?.submission.error;
    const errors = new Map([
      ...(overdue === undefined ? [] : [[classifyError(overdue), overdue] as const]),
      ...this.errors,
    ]);
    const exits = this.describeExits();
    // If a program has exited, report only the exit. The errors of the failed actions are usually its consequences.
    const describe = (kind: ErrorKind): string[] => {
      const error = exits.length === 0 ? errors.get(kind) : undefined;
      return error === undefined ? [] : [error.message];
    };
    return {
      crashes: [...describe('crashes'), ...exits],
      failures: describe('failures'),
      scheduleProblems: this.hasProgramFailed ? [] : describe('scheduleProblems').concat(this.unfinishedSchedule ?? []),
      wasKilled: this.wasKilled,
    };
  }

  private addNode(node: number): void {
    if (this.engine.instance(node).external !== undefined) this.externalNodes.add(node);
  }

  private recordExit(node: number): void {
    const failure = this.engine.instance(node).failure;
    if (failure === undefined) return;
    if (this.engine.state(node) === 'down') this.currentFailures.set(node, failure);
    this.exits.push({ node, at: this.engine.time.now, description: failure, isFailedStart: false });
    this.wasKilled ||= this.engine.instance(node).external?.wasKilled === true;
  }

  private recordError(error: Error): void {
    const kind = classifyError(error);
    const first = this.errors.get(kind);
    // The error of an action replaces its cause, because it also names the time and the action.
    if (first === undefined || first === error.cause) this.errors.set(kind, error);
  }

  /** Ends a node's current uptime, if it has one, and checks for a stall that would disappear with the node. */
  private recordStop(until: number, node: number): void {
    const uptimes = this.uptimes.get(node) ?? [...ALWAYS_UP];
    this.uptimes.set(node, uptimes);
    const current = uptimes.at(-1);
    if (current?.until !== Infinity) return;
    uptimes[uptimes.length - 1] = { ...current, until };
    const stall = this.started.findStall(node, current.since);
    if (stall !== undefined) this.recordError(stall);
  }

  /** Describes the nodes that exited unexpectedly. Only the first node's last output is included. */
  private describeExits(): string[] {
    const exits = this.exits.filter(({ isFailedStart }) => !isFailedStart);
    const [first] = exits;
    if (first === undefined) return [];
    const others = [...new Set(exits.map(({ node }) => node))].slice(1).sort((a, b) => a - b);
    const names = others.map((node) => this.engine.names[node] as string);
    return [first.description, ...(names.length === 0 ? [] : [`${formatNames(names)} also exited`])];
  }
}

/** Blames a program only for its own errors. Any other error means that the action was impossible. */
function classifyError(error: Error): ErrorKind {
  const cause = error.cause ?? error;
  if (!(cause instanceof PeersterError) || cause.code !== 'PROGRAM_FAILED') return 'scheduleProblems';
  return cause.metadata['timedOut'] === undefined ? 'crashes' : 'failures';
}

/**
 * Reports whether an injected disk fault caused an action to fail, for example a full disk or a sync error that stopped
 * the node. Such failures are part of the scenario and do not end the run.
 */
function isInjectedDiskFailure(failure: Error, { kind }: Engine, { storage }: Scenario): boolean {
  const cause = failure.cause ?? failure;
  if (kind !== 'emulated' || storage === undefined || !(cause instanceof PeersterError)) return false;
  const isDown = cause.code === 'CLOSED' || (cause.code === 'INVALID_STATE' && cause.metadata['state'] === 'down');
  return (isDown && storage.syncErrors > 0) || cause.code === 'DISK_FAILED' || cause.code === 'WRITE_FAILED';
}
