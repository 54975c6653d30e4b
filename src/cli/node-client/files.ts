// `peerster files`: lists the files that a node has.

import { NodeFile } from '../../gen/peerster/v1/node.js';
import { formatBytes } from '../../text/format.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import type { Io } from '../io.js';
import { formatJsonMessage, printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';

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
