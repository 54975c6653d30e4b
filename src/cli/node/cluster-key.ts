import { createClusterKeyFile } from '../../node/cluster-key-file.js';
import type { Io } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Parser } from '../parser/declarations.js';

const NOTES = `
Copy the file to every node over a secure channel:
  peerster cluster-key create cluster.key
  peerster node --join=seeds.example.org:5000 --cluster-key=cluster.key

A key file has one key per line. The first key encrypts, and all keys decrypt.
Running nodes reload the file when it changes. To replace a key without
downtime, see docs/guides/run-a-cluster.md.`;

/** The `peerster cluster-key` command, which generates the key that encrypts a cluster's traffic. */
export const clusterKeyCommand = commanderCommand((io) =>
  new Parser('peerster cluster-key')
    .description("Generates the shared key that encrypts and authenticates a cluster's gossip traffic.")
    .addCommand(
      new Parser('create')
        .summary('create a file with a new key')
        .description('Creates a file with a random key that only its owner can read. Never overwrites a file.')
        .addArgument(new Argument('<file>', 'path of the new key file').nonEmpty())
        .addHelpText('after', NOTES)
        .action((path: string) => create(path, io)),
    )
    .addHelpText('after', NOTES),
);

function create(path: string, io: Io): void {
  let isCreated: boolean;
  try {
    isCreated = createClusterKeyFile(path);
  } catch (error) {
    throw new Error(`cannot create ${path}: ${(error as Error).message}`, { cause: error });
  }
  if (!isCreated)
    throw new Error(
      `${path} already exists; choose another path, or see docs/guides/run-a-cluster.md to rotate the key of a running cluster`,
    );
  io.out(`wrote a new cluster key to ${path}; copy the file to every node and pass it to --cluster-key\n`);
}
