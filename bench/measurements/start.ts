// Measures the startup time of common commands against an empty Node.js process, and the memory of a new node.

import { execFileSync } from 'node:child_process';
import { type Measurement, type Metrics, metricRow, type Row, ratioRow, readMetric } from '../harness/measurement.js';
import { programArgs, startNode, timeToExit } from '../harness/program.js';

async function client(): Promise<Metrics> {
  const node = await startNode();
  try {
    return {
      milliseconds: await timeToExit(programArgs('client', `--ui-port=${node.uiPort}`, '--msg=hello', '--strict')),
    };
  } finally {
    await node.stop();
  }
}

async function ready(): Promise<Metrics> {
  const node = await startNode();
  const kilobytes = Number(execFileSync('ps', ['-o', 'rss=', '-p', String(node.pid)], { encoding: 'utf8' }));
  await node.stop();
  return { milliseconds: node.milliseconds, megabytes: kilobytes / 1_024 };
}

/** Returns the resident memory of an empty Node.js process. */
async function emptyMemory(): Promise<Metrics> {
  const bytes = Number(execFileSync(process.execPath, ['-p', 'process.memoryUsage.rss()'], { encoding: 'utf8' }));
  return { megabytes: bytes / 2 ** 20 };
}

const exit =
  (...args: string[]) =>
  async (): Promise<Metrics> => ({ milliseconds: await timeToExit(args) });
const COMMANDS = {
  help: 'Startup of `peerster --help`',
  client: 'Startup of `peerster client`',
  ready: 'Startup of `peerster node`',
};

export const start: Measurement = {
  name: 'start',
  description: 'Process startup time. The baseline is `node -e 0`',
  repetitions: 9,
  jobs: [
    { name: 'nothing', run: exit('-e', '0') },
    { name: 'help', run: exit(...programArgs('--help')) },
    { name: 'client', run: client },
    { name: 'ready', run: ready },
    { name: 'empty-memory', run: emptyMemory },
  ],
  rows: [
    metricRow('start.nothing', '`node -e 0`', 'ms', ['nothing', 'milliseconds']),
    ...Object.entries(COMMANDS).flatMap(([name, description]): Row[] => [
      ratioRow(`start.${name}.ratio`, `${description} ÷ \`node -e 0\``, 'milliseconds', [name, 'nothing']),
      metricRow(`start.${name}`, description, 'ms', [name, 'milliseconds']),
    ]),
    {
      id: 'start.ready.memory',
      description: 'Memory of a new node above that of an empty Node.js process',
      unit: 'MB',
      value: (round) => readMetric(round, 'ready', 'megabytes') - readMetric(round, 'empty-memory', 'megabytes'),
    },
  ],
};
