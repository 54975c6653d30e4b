// Tests scripts/check/breaking-changes.mjs on a copy of the .proto files and the baseline, outside any Git repository.

import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { newDirectory } from '../support/test-directory.js';
import { ROOT } from './sources.js';

const BASELINE = 'scripts/check/api-baseline.binpb';
let directory: string;

function replaceInProto(file: string, search: string, replacement: string): void {
  const path = join(directory, 'proto/peerster', file);
  const source = readFileSync(path, 'utf8');
  expect(source).toContain(search);
  writeFileSync(path, source.replace(search, replacement));
}

function runCheck(...args: string[]): { status: number | null; output: string } {
  const argv = [join(ROOT, 'scripts/check/breaking-changes.mjs'), ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd: directory, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

beforeEach(() => {
  directory = newDirectory();
  for (const path of ['proto', BASELINE]) cpSync(join(ROOT, path), join(directory, path), { recursive: true });
});

describe('breaking change check', () => {
  test('the breaking change check rejects a removed field, and --update does not accept the removal', {
    tags: ['slow'],
  }, () => {
    replaceInProto('v1/node.proto', 'uint64 offset = 7;', '');
    const { status, output } = runCheck('--update');
    expect(status).toBe(1);
    expect(output).toContain('field "7" with name "offset" on message "NodeMessage" was deleted');
    expect(readFileSync(join(directory, BASELINE)).equals(readFileSync(join(ROOT, BASELINE)))).toBe(true);
  });

  test('the breaking change check allows additions to v1 and any change to v1alpha, and --update freezes v1', {
    tags: ['slow'],
  }, () => {
    replaceInProto('v1/node.proto', 'message ShutdownRequest {', 'message ShutdownRequest { string added = 99;');
    rmSync(join(directory, 'proto/peerster/v1alpha'), { recursive: true });
    expect(runCheck('--update')).toEqual({ status: 0, output: '' });

    replaceInProto('v1/node.proto', 'string added = 99;', 'string renamed = 99;');
    expect(runCheck()).toEqual({ status: 1, output: expect.stringContaining('from "added" to "renamed"') });
  });

  test('the breaking change check rejects a file that moves to an unstable package', { tags: ['slow'] }, () => {
    replaceInProto('v1/gossip.proto', 'package peerster.v1;', 'package peerster.v1beta;');
    expect(runCheck()).toEqual({ status: 1, output: expect.stringContaining('package changed') });
  });

  test.for([
    ['reserved 1;', 0, ''],
    ['', 1, 'without reserving the number'],
    ['uint32 simple = 1;', 1, 'changed type'],
  ] as const)(
    'replacing a packet field with "%s" exits with status %i',
    { tags: ['slow'] },
    ([field, status, message]) => {
      replaceInProto('v1/gossip.proto', 'SimpleMessage simple = 1;', field);
      expect(runCheck()).toEqual({ status, output: expect.stringContaining(message) });
    },
  );

  test.for([
    ['v1/node.proto', 'message ShutdownRequest {', 'string added = 99;'],
    ['v1/node.proto', 'service NodeService {', 'rpc Added(ShutdownRequest) returns (ShutdownResponse);'],
    ['v1/gossip.proto', 'message ClusterFields {', 'optional string added = 99;'],
  ] as const)('--release rejects an addition to %s after "%s"', { tags: ['slow'] }, ([file, start, addition]) => {
    replaceInProto(file, start, start + addition);
    expect(runCheck('--release')).toEqual({
      status: 1,
      output: expect.stringMatching(/is stale.*"added".*--update/is),
    });
  });

  test('--release accepts an updated baseline, whatever the comments and the order', { tags: ['slow'] }, () => {
    const added = 'message A { bool x = 1; bool y = 2; } message B {}';
    replaceInProto('v1/node.proto', 'service NodeService {', `${added} service NodeService {`);
    runCheck('--update');
    replaceInProto('v1/node.proto', added, 'message B {} /* Comment. */ message A { bool y = 2; bool x = 1; }');
    expect(runCheck('--release')).toEqual({ status: 0, output: '' });
  });

  test('the breaking change check fails if the baseline is missing', () => {
    rmSync(join(directory, BASELINE));
    expect(runCheck()).toEqual({ status: 1, output: expect.stringContaining(`${BASELINE} is missing`) });
  });
});
