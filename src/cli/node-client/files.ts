// The file sharing commands: `peerster files`, `share`, `unshare`, `download` and `search`.

import { createReadStream, createWriteStream } from 'node:fs';
import { access, chmod, constants, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Node } from '../../../clients/typescript/src/node.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { findEquivalentName } from '../../core/protocol/names.js';
import {
  type DownloadProgress,
  NodeFile,
  type SearchEnded,
  SearchEndReason,
  SearchMatch,
} from '../../gen/peerster/v1/node.js';
import { hasAccess } from '../../system/ensure-directory.js';
import { makePartialFilePath, moveIntoPlace, removeAbandonedFiles } from '../../system/partial-files.js';
import { escapeName } from '../../text/escape.js';
import { formatBytes } from '../../text/format.js';
import { checkInputLimit } from '../../text/input-limits.js';
import { openStandardInput } from '../input.js';
import { flushOutput, type Io, UsageError } from '../io.js';
import { formatJsonMessage, formatProgressBar, ProgressLine, printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option } from '../parser/declarations.js';
import { integerParser } from '../parser/values.js';
import { JSON_OPTION, type NodeClientFlags, nodeClientParser, withNodeConnection } from './node-client-parser.js';

const LIST_EXAMPLES = ['peerster files', 'peerster files --json | jq -r .metahash'];

/** The `peerster files` command. */
export const filesCommand = commanderCommand((io) =>
  nodeClientParser('files', 'Lists the files that a node shares, is downloading or has downloaded.', LIST_EXAMPLES)
    .option(...JSON_OPTION)
    .action((flags: NodeClientFlags) => listFiles(flags, io)),
);

async function listFiles({ json, ...to }: NodeClientFlags, io: Io): Promise<void> {
  const files = await withNodeConnection(to, (node) => node.files());
  if (json) io.out(files.map((file) => formatJsonMessage(NodeFile, file)).join(''));
  else
    await printList(
      ['NAME', 'SIZE', 'CHUNKS', 'METAHASH'],
      files.map(fileCells),
      'no files yet; share one with "peerster share FILE"',
      io,
    );
}

function fileCells({ name, sizeBytes, chunkCount, storedChunkCount, metahash }: NodeFile): string[] {
  const chunks = storedChunkCount === chunkCount ? String(chunkCount) : `${storedChunkCount} of ${chunkCount}`;
  return [name, sizeBytes === 0n ? '-' : formatBytes(Number(sizeBytes)), chunks, metahash];
}

interface ShareFlags extends NodeClientFlags {
  readonly as?: string;
  readonly shared?: boolean;
}

const SHARE_EXAMPLES = [
  'peerster share film.mp4',
  'peerster share --shared film.mp4',
  'tar c . | peerster share - --as backup.tar --json',
];
/** Size of each read from a local file that is being shared. */
const READ_BUFFER_BYTES = 262_144;

/** The `peerster share FILE` command. */
export const shareCommand = commanderCommand((io) =>
  nodeClientParser(
    'share',
    'Shares a file and prints its metahash. Other nodes can search for the file by name and download it by metahash.',
    SHARE_EXAMPLES,
  )
    .addArgument(new Argument('<file>', 'local file to share, or - for standard input').nonEmpty())
    .option(...JSON_OPTION)
    .option('--as <name>', 'name under which to share the file (default: the file name)')
    .addOption(new Option('--shared', "treat <file> as a path in the node's shared directory").conflicts('--as'))
    .action((file: string, flags: ShareFlags) => shareFile(file, flags, io)),
);

async function shareFile(file: string, flags: ShareFlags, io: Io): Promise<void> {
  if (file === '-' && flags.as === undefined) throw new UsageError('standard input has no name; add --as NAME');
  const size = flags.shared || file === '-' ? 0 : await getFileSize(file);
  checkInputLimit('sharedFile', size, file);
  const shared = await withNodeConnection(flags, (node) => {
    if (flags.shared) return node.sharePath(file);
    const bytes =
      file === '-' ? openStandardInput(io, 'the file') : createReadStream(file, { highWaterMark: READ_BUFFER_BYTES });
    return node.share(flags.as ?? basename(file), withProgress(bytes, size, io));
  });
  if (flags.json) io.out(formatJsonMessage(NodeFile, shared));
  else io.out(`shared ${escapeName(shared.name)} with metahash\n${shared.metahash}\n`);
}

/** Returns the size of a local file in bytes. Throws for a missing file or a directory, before the node is called. */
async function getFileSize(file: string): Promise<number> {
  const stats = await stat(file);
  if (stats.isDirectory())
    throw new UsageError(
      `${file} is a directory; share it as an archive instead: tar c ${file} | peerster share - --as NAME`,
    );
  return stats.size;
}

/** Yields the chunks unchanged while showing a progress bar. No bar is shown if `size` is 0, which means unknown. */
async function* withProgress(bytes: AsyncIterable<Uint8Array>, size: number, io: Io): AsyncGenerator<Uint8Array> {
  const progress = new ProgressLine(io);
  const startedAt = performance.now();
  let sent = 0;
  for await (const chunk of bytes) {
    yield chunk;
    sent += chunk.length;
    if (size > 0 && progress.isDue())
      progress.show(formatProgressBar(sent, size, (sent * 1_000) / (performance.now() - startedAt)));
  }
  progress.clear();
}

const UNSHARE_EXAMPLES = ['peerster unshare film.mp4', 'peerster unshare 9f86…0a08'];

/** The `peerster unshare FILE` command. */
export const unshareCommand = commanderCommand((io) =>
  nodeClientParser(
    'unshare',
    'Deletes a shared or downloaded file from a node and frees the chunks that no other file uses. The original file and the copy in the downloads directory are kept.',
    UNSHARE_EXAMPLES,
  )
    .addArgument(
      new Argument(
        '<file>',
        "the file's name at the node, or a metahash to delete all files with that content",
      ).nonEmpty(),
    )
    .action((file: string, flags: NodeClientFlags) => unshareFile(file, flags, io)),
);

async function unshareFile(file: string, flags: NodeClientFlags, io: Io): Promise<void> {
  await withNodeConnection(flags, async (node) => {
    if (/^[0-9a-f]{64}$/i.test(file)) return node.deleteFile(file);
    const files = await node.files();
    const names = files.map((each) => each.name);
    const name = names.includes(file) ? file : findEquivalentName(file, names);
    const [found, ...others] = files.filter((each) => each.name === name);
    if (found === undefined)
      throw new PeersterError(
        'UNKNOWN_FILE',
        `the node has no file named ${escapeName(file)}; run "peerster files" to list its files`,
      );
    if (others.length > 0)
      throw new PeersterError(
        'INVALID_STATE',
        `${escapeName(file)} is also the name of an unfinished download; run "peerster files" and specify a metahash`,
      );
    await node.deleteFile(found.metahash, { name: found.name });
  });
  io.out(`deleted ${escapeName(file)}\n`);
}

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
  const from = responsive.length === 0 ? '  (no sources are responding)' : `  from ${responsive.join(', ')}`;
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

interface SearchFlags extends NodeClientFlags {
  readonly budget?: number;
}

const SEARCH_EXAMPLES = [
  'peerster search report',
  'peerster search "*.pdf" notes --budget 20',
  'peerster search report --json | jq -r .metahash',
];

/** The `peerster search KEYWORD…` command. */
export const searchCommand = commanderCommand((io) =>
  nodeClientParser(
    'search',
    'Searches other nodes for files whose names contain any of the keywords, and prints each match as it arrives.',
    SEARCH_EXAMPLES,
  )
    .argument('<keyword...>', 'substring to look for in file names; * is a wildcard')
    .option(...JSON_OPTION)
    .addOption(
      new Option(
        '--budget <n>',
        'maximum number of nodes to search (default: widen the search until it has two full matches or has reached every node)',
      )
        .argParser(integerParser(0, Number.MAX_SAFE_INTEGER))
        .overridable(),
    )
    .action((keywords: string[], flags: SearchFlags) => search(keywords, flags, io)),
);

async function search(keywords: string[], { json, budget = 0, ...to }: SearchFlags, io: Io): Promise<void> {
  const signal = io.stopSignal();
  await withNodeConnection(to, async (node) => {
    const found = node.search(keywords, { budget, signal });
    for await (const match of found) io.out(json ? formatJsonMessage(SearchMatch, match) : formatMatch(match));
    if (found.ended !== undefined) io.err(`peerster search: ${formatEnd(found.ended)}\n`);
  });
}

function formatMatch({ fileName, node, metahash, chunks, chunkCount }: SearchMatch): string {
  const part = BigInt(chunks.length) === chunkCount ? 'complete' : `${chunks.length} of ${chunkCount} chunks`;
  return `${metahash}  ${escapeName(fileName)}  at ${escapeName(node)}: ${part}\n`;
}

function formatEnd({ reason, fullMatchCount }: SearchEnded): string {
  const full = `${fullMatchCount} full ${fullMatchCount === 1 ? 'match' : 'matches'}`;
  if (reason === SearchEndReason.SEARCH_END_REASON_CANCELED) return `canceled after ${full}`;
  return reason === SearchEndReason.SEARCH_END_REASON_FOUND
    ? `finished: ${full}`
    : `stopped after ${full} because no more nodes replied`;
}
