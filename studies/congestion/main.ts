// Implements `make figures FIGURE=congestion`: replaces the table in docs/studies/congestion.md. The rest of that page is
// written by hand, so check its conclusions afterward.

import { readFileSync, writeFileSync } from 'node:fs';
import { maxElapsedMs, measureTransfer, TRANSFERS } from '../../test/simulation/congestion/transfer.js';

const PAGE = 'docs/studies/congestion.md';
const RESULTS = /(?<=<!-- Results generated .* -->\n)[^]*(?=<!-- End of results\. -->)/;

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

const lines = [
  '| Transfer | Message | Bandwidth | Delay | Time | Time limit | Bytes ÷ necessary bytes |',
  '| --- | --: | --: | --: | --: | --: | --: |',
];
for (const transfer of TRANSFERS) {
  const { kind, messageBytes, megabitsPerSecond, delayMs } = transfer;
  const result = await measureTransfer(transfer);
  const cells = [
    kind,
    `${messageBytes.toLocaleString('en-US')} B`,
    `${megabitsPerSecond} Mbit/s`,
    `${delayMs} ms`,
    seconds(result.elapsedMs),
    seconds(maxElapsedMs(transfer, result)),
    result.byteRatio.toFixed(2),
  ];
  lines.push(`| ${cells.join(' | ')} |`);
  console.log(lines.at(-1));
}
writeFileSync(PAGE, readFileSync(PAGE, 'utf8').replace(RESULTS, `\n${lines.join('\n')}\n\n`));
