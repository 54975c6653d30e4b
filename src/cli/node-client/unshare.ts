// `peerster unshare`: deletes a file from a node.

import { PeersterError } from '../../core/protocol/errors.js';
import { findEquivalentName } from '../../core/protocol/names.js';
import { escapeName } from '../../text/escape.js';
import { type NodeClientFlags, nodeClientParser, withNodeConnection } from '../connection/node-connection.js';
import type { Io } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument } from '../parser/declarations.js';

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
