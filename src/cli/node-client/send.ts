// `peerster send`: publishes a message, or sends a private message.

import { randomUUID } from 'node:crypto';
import { PeersterError } from '../../../clients/typescript/src/errors.js';
import type { Node } from '../../../clients/typescript/src/node.js';
import { SendMessageResponse } from '../../gen/peerster/v1/node.js';
import { ErrorWithHint } from '../../text/error-with-hint.js';
import { escapeName } from '../../text/escape.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import { readArgument, readInput } from '../input.js';
import { checkNotEmpty, checkPathValue, type Io, UsageError } from '../io.js';
import { formatJsonMessage } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option, type Parser } from '../parser/declarations.js';
import { integerParser } from '../parser/values.js';
import { sendLines } from './send-lines.js';
import { toWaitOptions, withSendProgress } from './send-progress.js';

interface SendFlags extends NodeClientFlags {
  readonly to?: string;
  readonly bestEffort?: boolean;
  readonly requestId?: string;
  readonly minReplicas?: number;
  readonly lines?: boolean;
  readonly topic?: string;
  readonly file?: string;
}

const SEND_DESCRIPTION =
  "Publishes a message as a rumor, or sends a private message to one node. If the node's peers or its disk cannot keep up, the command waits and shows the cause on standard error.";

const SEND_EXAMPLES = [
  'peerster send "hello"',
  'peerster send --to bob "only for you"',
  'peerster send --min-replicas 2 "must not be lost"',
  'peerster send --to bob --min-replicas 2 "return once bob has this"',
  'peerster send --topic orders "order 17 shipped"',
  'peerster send --topic images --file icon.png',
  'peerster send --address 127.0.0.1:10001 --json hello',
  'peerster send -- "-1 is a number"',
  'git log -1 --format=%s | peerster send -',
  'tail -f app.log | peerster send --lines -',
];

/** The `peerster send TEXT` command. */
export const sendCommand = commanderCommand((io) =>
  nodeClientParser('send', SEND_DESCRIPTION, SEND_EXAMPLES)
    .addArgument(
      new Argument('<text...>', 'message text, or - for standard input').mayContainDashes('text').excludes('--file'),
    )
    .option(...JSON_OPTION)
    .addOption(
      // Batch boundaries depend on when the input arrives, so a retry could not reuse a request ID.
      new Option('--lines', 'publish each non-empty line of standard input as a message, in batches').conflicts([
        '--to',
        '--request-id',
        '--best-effort',
      ]),
    )
    .addOption(new Option('--to <node>', 'send a private message to this node').completes('nodes').protective())
    .option('--best-effort', 'with --to, send the message once and without storing it, like a datagram')
    .addOption(new Option('--topic <topic>', 'publish under this topic').conflicts('--to'))
    .addOption(
      new Option(
        '--file <path>',
        'send the bytes of this file, or of standard input for -, instead of a text',
      ).conflicts('--lines'),
    )
    .option(
      '--request-id <id>',
      'idempotency key; a retry with the same ID returns the original response without publishing again',
    )
    .addOption(
      new Option(
        '--min-replicas <number>',
        'wait up to 10 s until this many nodes, including this one, have stored the message; with --to, 2 waits for the destination',
      )
        .argParser(integerParser(1, 1_000))
        .overridable(),
    )
    .on('option:lines', function (this: Parser) {
      // Make the argument optional, so that `send --lines` without "-" reaches the action. The action's error shows the
      // correct command, but commander's error would not.
      this.registeredArguments[0]?.argOptional();
    })
    .on('option:file', function (this: Parser) {
      this.registeredArguments[0]?.argOptional();
    })
    .action(async (words: string[], flags: SendFlags) => {
      if (flags.topic !== undefined) checkNotEmpty('--topic', flags.topic);
      if (flags.bestEffort && flags.to === undefined) throw new UsageError('--best-effort requires --to');
      if (flags.file !== undefined) {
        if (words.length > 0) throw new UsageError('--file replaces the message text; specify only one of them');
        return sendMessage(await readBinaryPayload(flags.file, io), flags, io);
      }
      if (!flags.lines)
        return sendMessage(await readArgument(requireSingleArgument(words), io, 'the message', 'message'), flags, io);
      if (words.join(' ') !== '-') throw new UsageError('--lines reads standard input; use: peerster send --lines -');
      return sendLines(flags, io);
    }),
);

function requireSingleArgument(words: readonly string[]): string {
  if (words.length === 1) return words[0] as string;
  throw new UsageError(`quote messages that contain spaces: peerster send "${words.join(' ')}"`);
}

function readBinaryPayload(path: string, io: Io): Promise<Uint8Array> {
  checkPathValue('--file', path);
  return readInput(path, io, 'the payload', 'message');
}

/** Sends a message through a node and prints a confirmation. */
async function sendMessage(payload: string | Uint8Array, flags: SendFlags, io: Io): Promise<void> {
  const requestId = flags.requestId ?? (flags.minReplicas === undefined ? undefined : randomUUID().slice(0, 8));
  const sent = (node: Node) =>
    node.send(payload, {
      destination: flags.to,
      bestEffort: flags.bestEffort,
      topic: flags.topic,
      requestId,
      ...toWaitOptions(flags.minReplicas),
    });
  const response = await withNodeConnection(flags, (node) =>
    withSendProgress(sent(node), node, flags, io).catch((error: unknown) => rethrowWithRetryHint(error, requestId)),
  );
  if (flags.json) io.out(formatJsonMessage(SendMessageResponse, response));
  else if (flags.to)
    io.out(
      `${flags.minReplicas === 2 ? 'delivered' : 'sent'} to ${escapeName(flags.to)} as a ${flags.bestEffort ? 'best-effort' : 'private'} message from ${escapeName(response.origin)}\n`,
    );
  else
    io.out(
      `published as ${response.id === 0 ? 'a simple message' : `rumor ${response.id}`} from ${escapeName(response.origin)}\n`,
    );
}

/**
 * Rethrows an error from sending a message. If the call timed out while waiting for replicas, the error tells the user
 * which request ID to retry with. A retry without that ID would publish the message twice.
 */
function rethrowWithRetryHint(error: unknown, requestId: string | undefined): never {
  if (!(error instanceof PeersterError) || error.reason !== 'TIMED_OUT' || requestId === undefined) throw error;
  const without = error.metadata['replicaCount'] === '0' ? '' : '. A retry without this ID publishes the message again';
  throw new ErrorWithHint(
    error.metadata['commandLine'] ?? error.message,
    `To keep waiting, retry with --request-id ${requestId}${without}.`,
  );
}
