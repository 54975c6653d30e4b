// Measures the startup time of common commands against an empty Node.js process.

import { type Figures, figureRow, type Measurement, type Row, ratioRow } from '../harness/measurement.js';
import { program, startNode, timeToExit } from '../harness/program.js';

async function client(): Promise<Figures> {
  const node = await startNode();
  try {
    return { milliseconds: await timeToExit(program('client', `-UIPort=${node.uiPort}`, '-msg=hello', '-strict')) };
  } finally {
    await node.stop();
  }
}

async function ready(): Promise<Figures> {
  const node = await startNode();
  await node.stop();
  return { milliseconds: node.milliseconds };
}

const exit =
  (...args: string[]) =>
  async (): Promise<Figures> => ({ milliseconds: await timeToExit(args) });
const COMMANDS = {
  help: '`peerster --help`',
  client: '`peerster client -msg=…` until it exits',
  ready: '`peerster node` until it is ready',
};

export const start: Measurement = {
  name: 'start',
  about: 'Process startup time. The baseline is `node -e 0`',
  repetitions: 21,
  jobs: [
    { name: 'nothing', run: exit('-e', '0') },
    { name: 'help', run: exit(...program('--help')) },
    { name: 'client', run: client },
    { name: 'ready', run: ready },
  ],
  rows: [
    figureRow('start.nothing', '`node -e 0`', 'ms', ['nothing', 'milliseconds']),
    ...Object.entries(COMMANDS).flatMap(([name, about]): Row[] => [
      ratioRow(`start.${name}.ratio`, `${about} ÷ \`node -e 0\``, 'milliseconds', [name, 'nothing']),
      figureRow(`start.${name}`, about, 'ms', [name, 'milliseconds']),
    ]),
  ],
};
