// Implements `make figures FIGURE=theory`. Compares rumor mongering with Demers et al. 1987 and writes
// docs/studies/theory.md and its figure. Fails if the results for the default coin-flip probability are out of
// tolerance.

import { mkdirSync, writeFileSync } from 'node:fs';
import { drawFigure } from './figure.js';
import { meanOf, simulateMongering } from './mongering.js';
import { continueProbability, DEMERS } from './published.js';
import { agreesWithTheory, formatPage, type Row } from './table.js';

const [NODES, SEEDS] = [1_000, 200];

function measure(k: number): Row {
  const outcomes = Array.from({ length: SEEDS }, (_, index) =>
    simulateMongering(NODES, continueProbability(k), index + 1),
  );
  const row = {
    k,
    residue: meanOf(outcomes.map(({ residue }) => residue)),
    traffic: meanOf(outcomes.map(({ traffic }) => traffic)),
  };
  console.log(`k = ${k}: residue ${row.residue.mean.toFixed(4)}, ${row.traffic.mean.toFixed(3)} rumors per node`);
  return row;
}

const rows = DEMERS.map(({ k }) => measure(k));
mkdirSync('docs/media', { recursive: true });
writeFileSync('docs/studies/theory.md', formatPage(rows, { nodes: NODES, seeds: SEEDS }));
writeFileSync(
  'docs/media/theory.svg',
  drawFigure(rows, `One rumor, mongering alone, ${NODES.toLocaleString('en-GB')} nodes`),
);
console.log('docs/studies/theory.md, docs/media/theory.svg');
process.exit(agreesWithTheory(rows) ? 0 : 1);
