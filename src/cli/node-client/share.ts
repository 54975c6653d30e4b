// `peerster share`: shares a file with other nodes.

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { NodeFile } from '../../gen/peerster/v1/node.js';
import { escapeName } from '../../text/escape.js';
import { checkInputLimit } from '../../text/input-limits.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import { openStandardInput } from '../input.js';
import { type Io, UsageError } from '../io.js';
import { formatJsonMessage, formatProgressBar, ProgressLine } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option } from '../parser/declarations.js';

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
