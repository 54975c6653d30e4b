// `peerster download`: downloads a file to a node, and optionally copies it to a local file.

import { createWriteStream } from 'node:fs';
import { access, chmod, constants, realpath, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Node } from '../../../clients/typescript/src/node.js';
import { type DownloadProgress, NodeFile } from '../../gen/peerster/v1/node.js';
import { hasAccess } from '../../system/inspect-path.js';
import { makePartialFilePath, moveIntoPlace, removeAbandonedFiles } from '../../system/partial-files.js';
import { escapeName } from '../../text/escape.js';
import { formatBytes } from '../../text/format.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import { flushOutput, type Io, UsageError } from '../io.js';
import { formatJsonMessage, formatProgressBar, ProgressLine } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option } from '../parser/declarations.js';

interface DownloadFlags extends NodeClientFlags {
  readonly as?: string;
  readonly from: readonly string[];
  readonly output?: string;
  readonly cancel?: boolean;
}

const DOWNLOAD_EXAMPLES = [
  'peerster download 9f86…0a08 --as film.mp4 --from alice',
  'peerster download 9f86…0a08 --as film.mp4 --from alice --from bob --output ./film.mp4',
  'peerster download 9f86…0a08 --cancel',
];

/** The `peerster download METAHASH` command. */
export const downloadCommand = commanderCommand((io) =>
  nodeClientParser(
    'download',
    "Downloads a file to the node's downloads directory. The download continues on the node after Ctrl-C; run the command again to follow its progress.",
    DOWNLOAD_EXAMPLES,
  )
    .argument('<metahash>', "the file's metahash (64 hex digits)")
    .option(...JSON_OPTION)
    .option('--as <name>', 'name to save the file as (default: the metahash)')
    .addOption(
      new Option('--from <node>', 'download only from this node')
        .repeatable()
        .default([], 'any node found by a search')
        .completes('nodes'),
    )
    .addOption(
      new Option('--output <file>', 'also write the download to this local file; use - for standard output').path(),
    )
    .addOption(
      new Option('--cancel', 'cancel a running download; the chunks received so far are kept').excludes(
        '--as',
        '--from',
        '--output',
      ),
    )
    .action((metahash: string, flags: DownloadFlags) => runDownload(metahash, flags, io)),
);

async function runDownload(metahash: string, flags: DownloadFlags, io: Io): Promise<void> {
  if (!/^[0-9a-f]{64}$/i.test(metahash)) throw new UsageError(`invalid metahash "${metahash}": must be 64 hex digits`);
  if (flags.cancel && (flags.as ?? flags.output ?? flags.from[0]) !== undefined)
    throw new UsageError('--cancel cannot be combined with --as, --from or --output');
  await withNodeConnection(flags, async (node) => {
    if (flags.cancel) return node.cancelDownload(metahash);
    const file = await download(node, metahash, flags, io);
    const output = flags.output === '/dev/stdout' ? '-' : flags.output;
    if (output !== undefined) await copyTo(output, node.readFile(metahash), io);
    const text = flags.json ? formatJsonMessage(NodeFile, file) : formatDownloaded(file, output);
    if (output === '-') io.err(text);
    else io.out(text);
    if (file.name === metahash.toLowerCase() && flags.as === undefined)
      io.err('peerster download: searches find this copy only by its metahash; use --as NAME to give it a name\n');
  });
}

function formatDownloaded({ name, sizeBytes }: NodeFile, output = '-'): string {
  return `downloaded ${escapeName(name)} (${formatBytes(Number(sizeBytes))})${output === '-' ? '' : ` and copied it to ${output}`}\n`;
}

async function download(node: Node, metahash: string, { as, from }: DownloadFlags, io: Io): Promise<NodeFile> {
  const progress = new ProgressLine(io);
  try {
    const download = node.download(metahash, as ?? metahash.toLowerCase(), { sources: from });
    for await (const step of download) progress.show(formatProgress(step));
    return await download.file();
  } finally {
    progress.clear();
  }
}

function formatProgress({ storedChunkCount, chunkCount, bytesPerSecond, sources }: DownloadProgress): string {
  const responsive = sources.filter(({ unresponsive }) => !unresponsive).map(({ name }) => escapeName(name));
  const from =
    responsive.length === 0 ? '  (the sources lack the file or are unreachable)' : `  from ${responsive.join(', ')}`;
  return chunkCount === 0n
    ? `waiting for the metafile${from}`
    : formatProgressBar(Number(storedChunkCount), Number(chunkCount), bytesPerSecond, from);
}

/** Writes a download to a local file, or to standard output for `-`. */
async function copyTo(path: string, bytes: AsyncIterable<Uint8Array>, io: Io): Promise<void> {
  if (path !== '-')
    return writeWhenComplete(path, bytes).catch((error: NodeJS.ErrnoException) => {
      throw error.syscall === undefined ? error : new Error(`cannot write ${path}: ${error.message}`, { cause: error });
    });
  for await (const chunk of bytes) {
    io.out(chunk);
    await flushOutput(io);
  }
}

/** Writes a local file under a temporary name and then renames it, so that a failure leaves an existing file unchanged. */
async function writeWhenComplete(path: string, bytes: AsyncIterable<Uint8Array>): Promise<void> {
  const existing = await stat(path).catch(() => undefined);
  // A device or a pipe has no content to lose, and must not be replaced.
  if (existing?.isFile() === false) return pipeline(Readable.from(bytes), createWriteStream(path));
  // A rename would otherwise replace a read-only file, or a symbolic link instead of its target.
  if (existing !== undefined) await access(path, constants.W_OK);
  const target = existing === undefined ? path : await realpath(path);
  // A writable file can be in a read-only directory, for example if the file is mounted into a container.
  if (!hasAccess(dirname(target), constants.W_OK)) return pipeline(Readable.from(bytes), createWriteStream(path));
  removeAbandonedFiles(dirname(target));
  const partial = makePartialFilePath(dirname(target));
  try {
    const options = { flags: 'wx', mode: (existing?.mode ?? 0o666) & 0o777, flush: existing !== undefined };
    await pipeline(Readable.from(bytes), createWriteStream(partial, options));
    if (existing !== undefined) await chmod(partial, existing.mode & 0o777);
    await moveIntoPlace(partial, target);
  } finally {
    await rm(partial, { force: true });
  }
}
