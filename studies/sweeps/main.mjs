// Runs the studies in docs/studies with `peerster network`, and writes their pages and figures. Takes minutes.
//
//   node studies/sweeps/main.mjs [dissemination] [protocols] [--runs 30]
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { requireKnownNames, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { drawFigure } from './figure.mjs';
import { formatPage } from './page.mjs';
import { formatProtocolsPage, runProtocols } from './protocols.mjs';
import { drawProtocols } from './protocols-figure.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const { values, positionals } = parseArgs({
  options: { runs: { type: 'string', default: '30' } },
  allowPositionals: true,
});
requirePositiveInteger('--runs', values.runs);
requireKnownNames('STUDY', positionals, ['dissemination', 'protocols']);
const isChosen = (study) => positionals.length === 0 || positionals.includes(study);

const NETWORK = { loss: ['0', '20%'], topology: ['torus:8', 'regular:4', 'preferential:2'] };
const MONGERING = { strategy: ['mongering'], fanOut: ['1', '2', '4'], coin: ['0.2', '0.5', '0.8'] };

if (isChosen('dissemination')) {
  const combinations = [
    ...sweep('tree', { strategy: ['tree'], ...NETWORK }),
    ...sweep('mongering', { ...MONGERING, ...NETWORK }),
  ];
  write('dissemination', formatPage(combinations), drawFigure(combinations));
}
if (isChosen('protocols')) {
  const measured = runProtocols(Number(values.runs));
  write('protocols', formatProtocolsPage(measured), drawProtocols(measured));
}

function write(study, page, figure) {
  writeFileSync(`docs/media/${study}-study.svg`, figure);
  writeFileSync(`docs/studies/${study}.md`, page);
  console.log(`docs/studies/${study}.md, docs/media/${study}-study.svg`);
}

/** Runs a sweep and returns the rows of its medians.csv as objects keyed by column name. */
function sweep(name, parameters) {
  const directory = `.cache/study/${name}`;
  rmSync(directory, { recursive: true, force: true }); // Discard results that an older build may have produced.
  const varied = Object.entries(parameters).flatMap(([parameter, all]) => ['--vary', `${parameter}=${all}`]);
  const argv = [
    'network',
    'sweep',
    'docs/studies/dissemination.yaml',
    ...varied,
    '--runs',
    values.runs,
    '--output-dir',
    directory,
  ];
  const { status } = spawnSync(process.execPath, ['dist/peerster.cjs', ...argv], { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
  const [heads, ...rows] = readFileSync(`${directory}/medians.csv`, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(','));
  return rows.map((cells) => Object.fromEntries(heads.map((head, at) => [head, cells[at]])));
}
