import { describe, expect, test } from 'vitest';
import { run } from '../fake-io.js';
import '../preload-commands.js';

/** Returns the first word of each entry in the help of a network command, by heading. */
async function readGroups(kind: 'commands' | 'options', ...command: string[]): Promise<Record<string, string[]>> {
  const { io } = await run('help', 'network', ...command);
  const sections = io.stdout.matchAll(new RegExp(`^((?:[\\w ]+ )?${kind}(?: \\[.*\\])?):\\n((?: +\\S.*\\n)+)`, 'gim'));
  return Object.fromEntries(
    [...sections].map(([, heading, entries = '']) => [heading, entries.match(/(?<=^ {2}(?:-\w, )?)(?!-\w,)\S+/gm)]),
  );
}

describe('peerster help network', () => {
  test('the help for network lists every subcommand under a heading', async () => {
    expect(await readGroups('commands')).toEqual({
      'Server commands': ['up', 'serve'],
      'Network file commands': ['run', 'check', 'sweep', 'shrink', 'render'],
      'Management commands': 'create list get delete advance run-until add remove link unlink move'.split(' '),
      'Inspection commands': ['watch', 'explain', 'report'],
      'Fault injection commands': ['fault', 'partition', 'heal', 'crash', 'restart', 'pause', 'resume'],
    });
  });

  test.each([
    ['up', 'Network options', '--topology'],
    ['up', 'Port options', '--ui-port'],
    ['up', 'External node options', '--node'],
    ['run', 'Network options', '--set'],
    ['run', 'Output options', '--junit'],
    ['run', 'External node options', '--sandbox'],
    ['shrink', 'Options', '--set'],
    ['shrink', 'Output options', '--diagram'],
    ['serve', 'Security options [and environment variables]', '--tls'],
    ['fault', 'Options', '--for'],
    ['fault', 'Connection options [and environment variables]', '--address'],
  ])('the help for network %s has a heading "%s" that lists %s', async (command, heading, option) => {
    expect((await readGroups('options', command))[heading]).toContain(option);
  });

  test.each(['up', 'run', 'shrink', 'fault'])(
    'the help for network %s lists --help among the general options',
    async (command) => {
      expect((await readGroups('options', command))['Options']).toContain('--help');
    },
  );
});
