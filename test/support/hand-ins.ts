import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** Writes a submission to the folder that it is given. */
export type HandIn = (folder: string) => void;

/** The Go node of the tests as a program that was handed in built. `goNode`: the folder with it. `flags`: of all its nodes, as `-mutant=no-acknowledgment`. */
export function builtNode(goNode: string, ...flags: readonly string[]): HandIn {
  return (folder) => {
    cpSync(join(goNode, 'Peerster'), join(folder, 'bin/gossip'));
    cpSync(join(goNode, 'client'), join(folder, 'client'));
    script(join(folder, 'Peerster'), `exec ./bin/gossip ${flags.join(' ')} "$@"`);
  };
}

/** The same with the line ends of a script as an editor on Windows writes them. */
export function withWindowsLines(handIn: HandIn): HandIn {
  return (folder) => {
    handIn(folder);
    const path = join(folder, 'Peerster');
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll('\n', '\r\n'));
  };
}

/** A node that does harm as soon as a message reaches it. `goNode`: the folder with a client. */
export function hostileNode(goNode: string, deed: string): HandIn {
  return (folder) => {
    cpSync(join(ROOT, 'test/fixtures/hostile'), folder, { recursive: true });
    cpSync(join(goNode, 'client'), join(folder, 'client'));
    writeFileSync(join(folder, 'deed'), deed);
  };
}

export function files(texts: Readonly<Record<string, string>>): HandIn {
  return (folder) => {
    for (const [path, text] of Object.entries(texts)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
  };
}

function script(path: string, commands: string): void {
  writeFileSync(path, `#!/bin/sh\n${commands}\n`);
  chmodSync(path, 0o755);
}
