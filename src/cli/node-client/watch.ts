// `peerster watch`: streams the messages that a node accepts.

import { MessageKind, NodeMessage } from '../../gen/peerster/v1/node.js';
import { OriginFormatter } from '../../text/origin.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  terminalWatchOptions,
  withNodeConnection,
} from '../connection/node-connection.js';
import { isUnanswered } from '../connection/unanswered-call.js';
import { flushOutput, type Io } from '../io.js';
import { formatMessage } from '../output/format-message.js';
import { formatJsonMessage } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option } from '../parser/declarations.js';
import { integerParser, parseTimeLimit } from '../parser/values.js';
import {
  type FilterFlags,
  KIND_OPTION,
  readFilter,
  TEXT_FILTER_OPTION,
  TOPIC_FILTER_OPTION,
} from './message-filter.js';

interface WatchFlags extends NodeClientFlags, FilterFlags {
  readonly fromBeginning?: boolean;
  readonly resumeToken?: string;
  readonly count?: number;
  /** In seconds. */
  readonly timeout?: number;
}

/** The entries that report missing messages, and therefore pass most filters. */
const NOTICE_KINDS = [MessageKind.MESSAGE_KIND_GAP, MessageKind.MESSAGE_KIND_RESET, MessageKind.MESSAGE_KIND_TRUNCATED];

/** Time that the node gets to show that it is still responding when --timeout has expired, in milliseconds. */
const PROBE_TIMEOUT_MS = 5_000;

const WATCH_EXAMPLES = [
  'peerster watch',
  'peerster watch --from-beginning --json | jq -r .text',
  'peerster watch --origin alice',
  'peerster watch --topic orders',
  'peerster watch --from-beginning --count 1 --timeout 10s   # wait for a message in a script',
  "peerster watch --node '*'   # all nodes of a network",
];

/** The `peerster watch` command. */
export const watchCommand = commanderCommand((io) =>
  nodeClientParser(
    'watch',
    'Streams the messages that a node accepts until you press Ctrl-C. Reconnects automatically if the connection drops or the node restarts. Prints a reset entry if the node has lost its log or another node answers.',
    WATCH_EXAMPLES,
  )
    .option(...JSON_OPTION)
    .option('--from-beginning', 'start with the oldest stored message instead of showing only new messages')
    .addOption(
      new Option(
        '--resume-token <token>',
        'resume after the message with this token (the "resumeToken" field in --json output)',
      ).conflicts('--from-beginning'),
    )
    .addOption(new Option('--origin <node>', 'show only messages from this origin').completes('nodes'))
    .addOption(KIND_OPTION)
    .option(...TOPIC_FILTER_OPTION)
    .addOption(TEXT_FILTER_OPTION)
    .addOption(
      new Option(
        '--count <n>',
        'exit after this many messages; notices such as resets and gaps do not count, except for gaps with --kind gap',
      )
        .argParser(integerParser(1, Number.MAX_SAFE_INTEGER))
        .overridable(),
    )
    .addOption(
      new Option(
        '--timeout <duration>',
        'exit after this much real time, with status 1 if --count has not been reached or the node is unreachable at that time',
      )
        .argParser(parseTimeLimit)
        .overridable(),
    )
    .action((flags: WatchFlags) => watchMessages(flags, io)),
);

async function watchMessages(flags: WatchFlags, io: Io): Promise<void> {
  const filter = readFilter(flags);
  const { count, timeout, address } = flags;
  const options = terminalWatchOptions('watch', flags, io);
  const deadline = timeout === undefined ? undefined : AbortSignal.timeout(Math.ceil(timeout * 1_000));
  let matchCount = 0;
  // Undefined while the watch is subscribed. Otherwise, empty output would not show that nothing was published.
  let failure: string | undefined = `${address} did not answer within ${timeout} s`;
  await withNodeConnection(flags, async (node) => {
    const messages = node.watch({
      from: flags.fromBeginning ? 'beginning' : 'now',
      resumeToken: flags.resumeToken,
      filter,
      ...options,
      signal: AbortSignal.any([options.signal ?? [], deadline ?? []].flat()),
      onSubscribed: (isReconnect) => {
        failure = undefined;
        options.onSubscribed?.(isReconnect);
      },
      onDisconnected: (error) => {
        failure = `the watch of ${flags.node ?? address} was interrupted, and did not resume within --timeout ${timeout} s`;
        options.onDisconnected?.(error);
      },
    });
    const origins = new OriginFormatter();
    for await (const message of messages) {
      io.out(flags.json ? formatJsonMessage(NodeMessage, message) : formatMessage(message, origins));
      await flushOutput(io);
      const isAwaited = !NOTICE_KINDS.includes(message.kind) || message.kind === filter.kind;
      if (isAwaited && ++matchCount === count) return;
    }
    if (!deadline?.aborted || failure !== undefined) return;
    // A frozen or cut-off node leaves the stream open until a keepalive fails. Any response will do, even an error.
    await node.info({ signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) }).catch((error: unknown) => {
      if (isUnanswered(error)) throw error;
    });
  });
  if (deadline?.aborted && failure !== undefined && matchCount !== count) throw new Error(failure);
  if (count !== undefined && matchCount < count)
    throw new Error(`received ${matchCount} of ${count} messages${deadline?.aborted ? ` within ${timeout} s` : ''}`);
}
