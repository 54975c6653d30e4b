// Builders of fake student submissions for the grading tests.

import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** A function that writes a submission's files to the given directory. */
export type SubmissionWriter = (directory: string) => void;

/**
 * Returns a submission that contains the prebuilt Go test node.
 *
 * @param goNode Directory with the built node and client.
 * @param flags Flags to pass to every node, for example `-mutant=no-acknowledgment`.
 */
export function prebuiltGoNode(goNode: string, ...flags: readonly string[]): SubmissionWriter {
  return (directory) => {
    cpSync(join(goNode, 'Peerster'), join(directory, 'bin/gossip'));
    cpSync(join(goNode, 'client'), join(directory, 'client'));
    writeScript(join(directory, 'Peerster'), `exec ./bin/gossip ${flags.join(' ')} "$@"`);
  };
}

/** Wraps a submission so that its `Peerster` script has Windows (CRLF) line endings. */
export function withWindowsLineEndings(writeSubmission: SubmissionWriter): SubmissionWriter {
  return (directory) => {
    writeSubmission(directory);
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
export function hostileNode(goNode: string, attack: string): SubmissionWriter {
  return (directory) => {
    cpSync(join(ROOT, 'test/fixtures/hostile'), directory, { recursive: true });
    cpSync(join(goNode, 'client'), join(directory, 'client'));
    writeFileSync(join(directory, 'deed'), attack);
  };
}

/** Returns a submission that consists of the given files, keyed by relative path. */
export function files(texts: Readonly<Record<string, string>>): SubmissionWriter {
  return (directory) => {
    for (const [path, text] of Object.entries(texts)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), text);
    }
  };
}

function writeScript(path: string, commands: string): void {
  writeFileSync(path, `#!/bin/sh\n${commands}\n`);
  chmodSync(path, 0o755);
}

/** Returns the rows of a CSV file, keyed by their first cell. Skips the header. */
export function readCsv(path: string): Readonly<Record<string, readonly string[]>> {
  const [, ...lines] = readFileSync(path, 'utf8').trim().split('\r\n');
  const cells = lines.map((line) =>
    [...line.matchAll(/(?:^|,)(?:"((?:[^"]|"")*)"|([^,]*))/g)].map(
      ([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain ?? '',
    ),
  );
  return Object.fromEntries(cells.map((row) => [row[0] as string, row]));
}
