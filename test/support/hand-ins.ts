import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** Writes a submission to the directory that it is given. */
export type HandIn = (directory: string) => void;

/** The Go node of the tests as a program that was handed in built. `goNode`: the directory with it. `flags`: of all its nodes, as `-mutant=no-acknowledgment`. */
export function builtNode(goNode: string, ...flags: readonly string[]): HandIn {
  return (directory) => {
    cpSync(join(goNode, 'Peerster'), join(directory, 'bin/gossip'));
    cpSync(join(goNode, 'client'), join(directory, 'client'));
    script(join(directory, 'Peerster'), `exec ./bin/gossip ${flags.join(' ')} "$@"`);
  };
}

/** The same with the line ends of a script as an editor on Windows writes them. */
export function withWindowsLines(handIn: HandIn): HandIn {
  return (directory) => {
    handIn(directory);
    const path = join(directory, 'Peerster');
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll('\n', '\r\n'));
  };
}

/** A node that does harm as soon as a message reaches it. `goNode`: the directory with a client. */
export function hostileNode(goNode: string, deed: string): HandIn {
  return (directory) => {
    cpSync(join(ROOT, 'test/fixtures/hostile'), directory, { recursive: true });
    cpSync(join(goNode, 'client'), join(directory, 'client'));
    writeFileSync(join(directory, 'deed'), deed);
  };
}

export function files(texts: Readonly<Record<string, string>>): HandIn {
  return (directory) => {
    for (const [path, text] of Object.entries(texts)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), text);
    }
  };
}

function script(path: string, commands: string): void {
  writeFileSync(path, `#!/bin/sh\n${commands}\n`);
  chmodSync(path, 0o755);
}
