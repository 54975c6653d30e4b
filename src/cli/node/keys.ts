import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command as Parser } from 'commander';
import { formatCount } from '../../core/format.js';
import { toHex } from '../../core/hashing/hash.js';
import { validateName } from '../../core/protocol/node-name.js';
import { publicKeyOf } from '../../node/ed25519.js';
import { formatKey, openKeyFile, readKeyList } from '../../node/open-signing.js';
import { commanderCommand } from '../commander-command.js';
import { type Io, withUsageErrors } from '../io.js';

const NOTES = `
Give each node its own private key and the shared list of public keys:
  peerster keys keys alice bob
  peerster node -name=alice -sign-key=keys/alice.pem -trusted-keys=keys/trusted-keys
  peerster node -name=bob -sign-key=keys/bob.pem -trusted-keys=keys/trusted-keys

Existing keys are kept, so you can add names at any time. Running nodes pick up
the new public keys automatically.`;

/** The `peerster keys` command, which generates signing keys for a set of nodes and a list of their public keys. */
export const keysCommand = commanderCommand((io) =>
  new Parser('peerster keys')
    .description(
      'Generates a private signing key for each node (DIR/NAME.pem) and a list of their public keys (DIR/trusted-keys).',
    )
    .argument('<dir>', 'directory to store the keys in')
    .argument('<name...>', 'node names')
    .addHelpText('after', NOTES)
    .action((directory: string, names: string[]) => generateKeys(directory, names, io)),
);

function generateKeys(directory: string, names: readonly string[], io: Io): void {
  withUsageErrors(() => names.forEach((name) => validateName(name)));
  const list = join(directory, 'trusted-keys');
  const keys = new Map(existsSync(list) ? readKeyList(list) : []);
  for (const name of names) {
    const file = join(directory, `${encodeURIComponent(name)}.pem`);
    keys.set(name, publicKeyOf(openKeyFile(file)));
    io.out(`${file}  ${toHex(keys.get(name) as Uint8Array)}\n`);
  }
  writeFileSync(list, Array.from(keys, ([name, key]) => `${formatKey(name, key)}\n`).join(''));
  io.out(`${list}  public keys for ${formatCount(keys.size, 'node')}\n`);
}
