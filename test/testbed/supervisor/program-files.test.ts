import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { openProgramFile, withProgramPath } from '../../../src/testbed/supervisor/program-files.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';

describe("the files in a program's directory", requires('linux'), () => {
  test('openProgramFile reads a regular file, but follows no link and waits for no pipe', async () => {
    const [root, outside] = [newDirectory(), newDirectory()];
    mkdirSync(join(root, 'own'));
    for (const directory of [join(root, 'own'), outside]) writeFileSync(join(directory, 'file'), 'contents');
    symlinkSync(outside, join(root, 'linked'));
    symlinkSync('/dev/zero', join(root, 'own/zero'));
    execFileSync('mkfifo', [join(root, 'own/pipe')]);
    expect(await text((await openProgramFile(root, 'own/file')).createReadStream())).toBe('contents');
    for (const path of ['linked/file', 'own/zero', 'own/pipe', 'own'])
      await expect(openProgramFile(root, path)).rejects.toMatchObject({ code: 'INVALID_FILE' });
    for (const path of ['own/absent', 'absent/file', 'own/pipe/file'])
      await expect(openProgramFile(root, path)).rejects.toMatchObject({ code: 'UNKNOWN_FILE' });
  });

  test('withProgramPath keeps a write inside a directory that the program replaces with a link', async () => {
    const [root, outside] = [newDirectory(), newDirectory()];
    mkdirSync(join(root, 'own'));
    await withProgramPath(root, 'own/file', (path) => {
      renameSync(join(root, 'own'), join(root, 'moved'));
      symlinkSync(outside, join(root, 'own'));
      return writeFile(path, '');
    });
    expect([readdirSync(join(root, 'moved')), readdirSync(outside)]).toEqual([['file'], []]);
  });
});
