// Implements `make figures FIGURE=congestion`: replaces the tables in docs/studies/congestion.md. The rest of that page is
// written by hand, so check its conclusions afterward.

import { readFileSync, writeFileSync } from 'node:fs';
import {
  limitsOf,
  STUDIED_SCENARIOS,
  simulatePath,
  withConstantDelay,
} from '../../test/simulation/congestion/paths.js';
import { maxElapsedMs, measureTransfer, TRANSFERS } from '../../test/simulation/congestion/transfer.js';

const PAGE = 'docs/studies/congestion.md';
const RESULTS = /(?<=<!-- Results generated .* -->\n)[^]*?(?=<!-- End of results\. -->)/g;

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

function addRow(table: string[], ...cells: string[]): void {
  table.push(`| ${cells.join(' | ')} |`);
  console.log(table.at(-1));
}

const bottlenecks = [
  '| Transfer | Message | Bandwidth | Delay | Time | Time limit | Bytes ÷ necessary bytes |',
  '| --- | --: | --: | --: | --: | --: | --: |',
];
for (const transfer of TRANSFERS) {
  const { kind, messageBytes, megabitsPerSecond, delayMs } = transfer;
  const result = await measureTransfer(transfer);
  addRow(
    bottlenecks,
    kind,
    `${messageBytes.toLocaleString('en-US')} B`,
    `${megabitsPerSecond} Mbit/s`,
    `${delayMs} ms`,
    seconds(result.elapsedMs),
    seconds(maxElapsedMs(transfer, result)),
    result.byteRatio.toFixed(2),
  );
}

const paths = [
  '| Path | Transfer | Time | With a constant delay | Time limit | Bytes ÷ payload |',
  '| --- | --- | --: | --: | --: | --: |',
];
for (const { name, scenario } of STUDIED_SCENARIOS) {
  const { elapsedMs, sentBytes } = await simulatePath(scenario);
  const control = withConstantDelay(scenario);
  addRow(
    paths,
    name,
    scenario.kind,
    seconds(elapsedMs),
    control === undefined ? '' : seconds((await simulatePath(control)).elapsedMs),
    seconds(limitsOf(scenario).maxMs),
    (sentBytes / (scenario.count * scenario.messageBytes)).toFixed(2),
  );
}

const tables = [bottlenecks, paths];
writeFileSync(
  PAGE,
  readFileSync(PAGE, 'utf8').replace(RESULTS, () => `\n${tables.shift()?.join('\n')}\n\n`),
);
