import { expect, test } from 'vitest';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import '../preload-commands.js';

const { write } = makeTestDirectory();

const STAR = `
nodes: 4
topology: star
links: { delay: 10 ms }
workload: { from: n1, once: 2 s }
timeline: [{ at: 1 s, crash: [n2, n3] }, { at: 20 s, restart: [n2, n3] }]
`;

test('the stable figures leave out the downtime of the receivers', { tags: ['slow'] }, async () => {
  const { lines } = await runCommand('network', 'run', write('star.yaml', STAR));
  expect(lines.join('\n')).toMatch(
    /time to 50% +18,\d+ ms\n.*stable pairs +1\nstable delivered +100%\nstable median +10 ms/s,
  );
});

test('a comparison marks the highest fraction of delivered stable pairs as best', { tags: ['slow'] }, async () => {
  const silent = write('silent.ts', 'export default () => ({ onRumor() {} });');
  const file = write('quiet.yaml', `${STAR}settings: { antiEntropy: 0 }\nend: 10 s\n`.replace(/, \{ at: 20 s.*\}/, ''));
  const { lines, errorLines } = await runCommand('network', 'run', file, '--compare', `tree,${silent}`);
  expect([...lines, ...errorLines].join('\n')).toMatch(/stable median +10 ms \* +never\nstable delivered +100% \* +0%/);
});
