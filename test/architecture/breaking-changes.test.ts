// Tests scripts/check/breaking-changes.mjs in a temporary Git repository that contains a copy of the .proto files.

import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { newDirectory } from '../support/test-directory.js';
import { ROOT } from './sources.js';

/** Omits Git's variables, which point to the real repository when the tests run in a Git hook. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')));
let repository: string;

function git(...args: string[]): void {
  const config = ['user.name=test', 'user.email=test@localhost', 'commit.gpgSign=false', 'tag.gpgSign=false'];
  execFileSync('git', [...config.flatMap((entry) => ['-c', entry]), ...args], { cwd: repository, env, stdio: 'pipe' });
}

function commitAndTag(tag: string): void {
  git('add', '.');
  git('commit', '--message', tag);
  git('tag', tag);
}

function writeMessage(version: string, fields: string): void {
  const text = `syntax = "proto3";\npackage peerster.${version};\nmessage Example { ${fields} }\n`;
  writeFileSync(join(repository, `proto/peerster/${version}/example.proto`), text);
}

function runCheck(): { status: number | null; output: string } {
  const script = join(ROOT, 'scripts/check/breaking-changes.mjs');
  const { status, stdout, stderr } = spawnSync(process.execPath, [script], { cwd: repository, env, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

beforeEach(() => {
  repository = newDirectory();
  cpSync(join(ROOT, 'proto'), join(repository, 'proto'), { recursive: true });
  writeMessage('v1', 'string first = 1;');
  writeMessage('v1alpha', 'string first = 1;');
  git('init');
});

describe('breaking change check', () => {
  test('the breaking change check passes with a note if there is no release tag', () => {
    commitAndTag('v1.0.0-rc.1');
    writeMessage('v1', '');
    expect(runCheck()).toEqual({ status: 0, output: expect.stringMatching(/^NOTE No release tag/) });
  });

  test('the breaking change check allows additions to v1 and any change to v1alpha', () => {
    commitAndTag('v1.0.0');
    writeMessage('v1', 'string first = 1; string second = 2;');
    writeMessage('v1alpha', '');
    expect(runCheck()).toEqual({ status: 0, output: '' });
  });

  test('the breaking change check rejects renaming a field that the latest release added', () => {
    commitAndTag('v0.9.0');
    writeMessage('v1', 'string first = 1; string second = 2;');
    commitAndTag('v0.10.0');
    writeMessage('v1', 'string first = 1; string renamed = 2;');
    const { status, output } = runCheck();
    expect(status).toBe(1);
    expect(output).toContain('changed name from "second" to "renamed"');
    expect(output).toContain('incompatible with v0.10.0');
  });
});
