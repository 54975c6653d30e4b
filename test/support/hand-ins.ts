// Builders of fake student submissions for the grading tests.

import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** A function that writes a submission's files to the given directory. */
export type HandIn = (directory: string) => void;

/**
 * Returns a submission that contains the prebuilt Go test node.
 *
 * @param goNode Directory with the built node and client.
 * @param flags Flags to pass to every node, for example `-mutant=no-acknowledgment`.
 */
export function builtNode(goNode: string, ...flags: readonly string[]): HandIn {
  return (directory) => {
    cpSync(join(goNode, 'Peerster'), join(directory, 'bin/gossip'));
    cpSync(join(goNode, 'client'), join(directory, 'client'));
    script(join(directory, 'Peerster'), `exec ./bin/gossip ${flags.join(' ')} "$@"`);
  };
}

/** Wraps a submission so that its `Peerster` script has Windows (CRLF) line endings. */
export function withWindowsLines(handIn: HandIn): HandIn {
  return (directory) => {
    handIn(directory);
    const path = join(directory, 'Peerster');
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll('\n', '\r\n'));
  };
}

/**
 * Returns a submission whose node carries out an attack when it receives a message.
 *
 * @param goNode Directory with the built client.
 * @param attack Name of an attack in test/fixtures/hostile.
 */
export function hostileNode(goNode: string, deed: string): HandIn {
  return (directory) => {
    cpSync(join(ROOT, 'test/fixtures/hostile'), directory, { recursive: true });
    cpSync(join(goNode, 'client'), join(directory, 'client'));
    writeFileSync(join(directory, 'deed'), deed);
  };
}

/** Returns a submission that consists of the given files, keyed by relative path. */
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
