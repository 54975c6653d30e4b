// Measures WatchRumors throughput, for new messages and for a backlog, against a plain nice-grpc stream.

import { clientServerJob, connect, SERVER, SINGLE_NODE } from '../harness/connect.js';
import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';

const LIVE_MESSAGES = 20_000;
const BACKLOG_MESSAGES = 100_000;
/**
 * Maximum number of messages that the publisher may get ahead of the watcher. With a larger lead, the watcher would
 * fall behind, and the measurement would repeat the one for a backlog.
 */
const MAX_LEAD_MESSAGES = 8;

type JobBody = Parameters<typeof clientServerJob>[1];

const bare: JobBody = async (server, client) => {
  await connect(server, client, 'bare');
  await client.call('watch', { name: SERVER, watchers: 1, fromBeginning: false });
  const read = client.call<Metrics>('read', { messages: LIVE_MESSAGES });
  await server.call('begin', { messages: LIVE_MESSAGES });
  return read;
};

const live: JobBody = async (server, client) => {
  await connect(server, client, 'node', SINGLE_NODE);
  await client.call('watch', { name: SERVER, watchers: 1, fromBeginning: false });
  const read = client.call<Metrics>('read', { messages: LIVE_MESSAGES });
  await server.call('follow', { messages: LIVE_MESSAGES, ahead: MAX_LEAD_MESSAGES });
  return read;
};

const catchUp: JobBody = async (server, client) => {
  await connect(server, client, 'node', SINGLE_NODE);
  await server.call('feed', { messages: BACKLOG_MESSAGES, each: 1_000 });
  await client.call('watch', { name: SERVER, watchers: 1, fromBeginning: true });
  return client.call<Metrics>('read', { messages: BACKLOG_MESSAGES });
};

export const watch: Measurement = {
  name: 'watch',
  description: 'WatchRumors with a publisher in the server process and a client in a separate process',
  repetitions: 3,
  jobs: [clientServerJob('bare', bare), clientServerJob('live', live), clientServerJob('catch-up', catchUp)],
  rows: ['live', 'catch-up'].flatMap((name) => [
    ratioRow(`watch.${name}.ratio`, `WatchRumors, ${name}: message rate ÷ bare gRPC stream`, 'messagesPerSecond', [
      name,
      'bare',
    ]),
    metricRow(`watch.${name}.rate`, `WatchRumors, ${name}: messages`, '/s', [name, 'messagesPerSecond']),
    metricRow(`watch.${name}.per-response`, `WatchRumors, ${name}: messages`, '/response', [name, 'perResponse']),
  ]),
};
