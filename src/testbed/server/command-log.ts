// Records the commands that clients give a network and its nodes, from which a replay is built.

import type { CallContext } from 'nice-grpc';
import { apiError } from '../../api/api-error.js';
import type { PublishListener } from '../../api/methods/send.js';
import type { createNodeService } from '../../api/node-service.js';
import { isPlainText } from '../../core/protocol/content.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { CreateNetworkRequest } from '../../gen/peerster/v1alpha/network.js';
import type { Time } from '../engines/time.js';
import type { TimelineAction } from '../scenario/timeline/timeline-entry.js';
import { type TimelineCommand, toTimelineCommand } from './timeline-command.js';

/**
 * Maximum number of commands in a replay. A test may send millions of commands, but a replay must be small enough to
 * share as a URL.
 */
const MAX_COMMANDS = 10_000;
/** Maximum number of entries in the list of operations that a replay cannot reproduce. */
const MAX_OMITTED = 100;

interface RecordedCommand {
  /** Time of the command, in milliseconds of network time. */
  readonly at: number;
  /**
   * Number of times that the simulator had processed events at time `at` before the command arrived (see
   * `Time.rounds`). A replay uses this count to order the command among the events that have the same time.
   */
  readonly rounds: number;
  readonly command: TimelineCommand;
}

type Moment = Pick<RecordedCommand, 'at' | 'rounds'>;

const SETTLE: TimelineCommand = { $case: 'settle', value: true };

/** Records the commands that an emulated network has received, from which GetReplay builds a replay. */
export class CommandLog {
  private request: CreateNetworkRequest | undefined;
  private readonly commands: RecordedCommand[] = [];
  private readonly omittedCommands = new Set<string>();

  constructor(private readonly time: Time) {}

  /** Descriptions of the operations that a replay cannot reproduce. */
  get omitted(): readonly string[] {
    return [...this.omittedCommands];
  }

  /** Starts recording for the network that `request` created, and discards the commands issued during creation. */
  begin(request: CreateNetworkRequest): void {
    this.request = request;
    this.commands.length = 0;
    this.omittedCommands.clear();
  }

  get now(): Moment {
    return { at: this.time.now, rounds: this.time.rounds };
  }

  /** Records an action that has been executed. */
  record(action: TimelineAction, moment = this.now): void {
    if (action.do === 'add' && 'program' in action) this.omit(`the program of ${action.name}`);
    this.add(toTimelineCommand(action), moment);
  }

  /** Records a command after all commands up to the given moment. */
  add(command: TimelineCommand, { at, rounds } = this.now): void {
    const { isVirtual, isInterrupted } = this.time;
    if (isInterrupted === true)
      this.omit(`the exact timing of a "${command.$case}" command (it is replayed at the end of the same millisecond)`);
    if (!isVirtual || this.commands.length > MAX_COMMANDS) return;
    const previous = this.commands.findLastIndex((each) => each.at < at || (each.at === at && each.rounds <= rounds));
    this.commands.splice(previous + 1, 0, { at, rounds, command });
  }

  omit(command: string): void {
    if (this.omittedCommands.size < MAX_OMITTED) this.omittedCommands.add(command);
  }

  /**
   * Returns the original request and the commands in execution order. Throws UNSUPPORTED or INVALID_STATE if the
   * network cannot be replayed.
   */
  read(): { readonly request: CreateNetworkRequest; readonly commands: readonly RecordedCommand[] } {
    const { request, commands, time } = this;
    if (!time.isVirtual)
      throw new PeersterError(
        'UNSUPPORTED',
        'only emulated networks can be replayed, because networks on real sockets are not deterministic',
      );
    if (request === undefined)
      throw apiError(
        'INVALID_STATE',
        (term) =>
          `cannot replay a network that was started from the command line; create the network with ${term('CreateNetwork')} instead`,
      );
    if (commands.length > MAX_COMMANDS)
      throw new PeersterError(
        'INVALID_STATE',
        `cannot replay this network: it has received more than ${MAX_COMMANDS} commands`,
      );
    return { request, commands: this.withSettleCommands() };
  }

  /** Returns the commands, with a `settle` command for each simulator round that ran without advancing the clock. */
  private withSettleCommands(): RecordedCommand[] {
    const { now, rounds } = this.time;
    let last = { at: 0, rounds: 0 };
    return [...this.commands, { at: now, rounds, command: undefined }].flatMap(({ command, ...moment }) => {
      const settling = Array.from({ length: moment.rounds - (moment.at === last.at ? last.rounds : 0) }, () => SETTLE);
      last = moment;
      return [...settling, ...(command === undefined ? [] : [command])].map((each) => ({ ...moment, command: each }));
    });
  }
}

export type NodeService = ReturnType<typeof createNodeService>;

/** NodeService methods that a replay cannot reproduce. */
const UNREPLAYABLE_METHODS = [
  'giveUpMessages',
  'announceRoute',
  'addPeer',
  'removePeer',
  'join',
  'updateTags',
  'forceLeave',
  'searchFiles',
  'shareFile',
  'downloadFile',
  'shutdown',
] as const satisfies (keyof NodeService)[];

export interface RecordedNode {
  readonly name: string;
  /** See `Node.isMissingEarlierEpochs`. Undefined for an external node. */
  readonly isMissingEarlierEpochs?: () => boolean;
}

/** Creates a node's service, wrapped so that its commands are recorded for a replay. */
export function recordCommands(
  { name: node, isMissingEarlierEpochs }: RecordedNode,
  commandLog: CommandLog,
  createService: (onPublish: PublishListener) => NodeService,
): NodeService {
  /**
   * Start of the wait for the node's earlier epochs. The wait sends packets, so a replay must begin it at that moment.
   */
  let waitStart: Moment | undefined;
  const service = createService(({ messages, destination, minReplicas }, identity) => {
    if (destination !== '' || minReplicas > 1) return;
    if (messages.every(isPlainText))
      for (const [index, { payload: text }] of messages.entries()) {
        const request = identity && { request: { ...identity, index, count: messages.length } };
        commandLog.record({ do: 'publish', from: node, text, ...request }, waitStart);
      }
    else commandLog.omit(`a message with a topic or a binary payload from ${node}`);
    waitStart = undefined;
  });
  return {
    ...service,
    sendMessage: sending('sendMessage'),
    batchSendMessages: sending('batchSendMessages'),
    ...Object.fromEntries(UNREPLAYABLE_METHODS.map((name) => [name, omitted(name)])),
  } as NodeService;

  function sending(name: 'sendMessage' | 'batchSendMessages') {
    return (
      request: { minReplicas: number; destination?: string; bestEffort?: boolean },
      call: CallContext,
    ): unknown => {
      // A replay cannot reproduce `min_replicas`, which makes the node send extra packets even before it publishes the
      // message.
      if (request.minReplicas > 1) commandLog.omit(`a message with min_replicas from ${node}`);
      // Even a private message that fails sends packets, because the node searches for a route.
      if (request.destination) commandLog.omit(`a private message from ${node}`);
      const beginsWait = !request.destination && !request.bestEffort && waitStart === undefined;
      if (!beginsWait || isMissingEarlierEpochs?.() !== true) return service[name](request as never, call);
      const start = (waitStart = commandLog.now);
      return Promise.resolve<unknown>(service[name](request as never, call)).finally(() => {
        if (waitStart === start && commandLog.now.at > start.at) commandLog.omit(`a failed message from ${node}`);
        waitStart = undefined;
      });
    };
  }

  function omitted(name: (typeof UNREPLAYABLE_METHODS)[number]) {
    return (request: never, call: CallContext): unknown => {
      commandLog.omit(`a call to ${name} on ${node}`);
      return service[name](request, call);
    };
  }
}
