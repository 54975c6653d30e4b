// Measures WatchRumors throughput, for new messages and for a backlog, against a plain nice-grpc stream.

import { clientServerJob, connect, SERVER, SINGLE_NODE } from '../harness/connect.js';
import { type Measurement, type Metrics, metricRow, type Row, ratioRow } from '../harness/measurement.js';

/** Number of messages in each job: with a single watcher, with ten watchers, and when reading a backlog. */
const [SINGLE_WATCHER_MESSAGES, TEN_WATCHER_MESSAGES, BACKLOG_MESSAGES] = [40_000, 8_000, 100_000];
/**
 * Maximum number of messages that the publisher may get ahead of the watchers, for one watcher and for ten. With a
 * larger lead, the slowest watcher would fall behind and receive several messages per response.
 */
const [MAX_LEAD_SINGLE, MAX_LEAD_TEN] = [8, 1];

type JobBody = Parameters<typeof clientServerJob>[1];

const bare =
  (watchers: number, messages: number): JobBody =>
  async (server, client) => {
    await connect(server, client, 'bare');
    await client.call('watch', { name: SERVER, watchers, fromBeginning: false });
    const read = client.call<Metrics>('read', { messages });
    await server.call('begin', { messages });
    return read;
  };

const live =
  (watchers: number, messages: number, ahead: number): JobBody =>
  async (server, client) => {
    await connect(server, client, 'node', SINGLE_NODE);
    await client.call('watch', { name: SERVER, watchers, fromBeginning: false });
    const read = client.call<Metrics>('read', { messages });
    await server.call('follow', { messages, ahead });
    return read;
  };

const catchUp: JobBody = async (server, client) => {
  await connect(server, client, 'node', SINGLE_NODE);
  await server.call('feed', { messages: BACKLOG_MESSAGES, each: 1_000 });
  await client.call('watch', { name: SERVER, watchers: 1, fromBeginning: true });
  return client.call<Metrics>('read', { messages: BACKLOG_MESSAGES });
};

const ratio = (id: string, description: string, baseline: string): Row =>
  ratioRow(`watch.${id}.ratio`, `${description}: message rate ÷ baseline`, 'messagesPerSecond', [id, baseline]);

export const watch: Measurement = {
  name: 'watch',
  description: 'WatchRumors with a publisher in the server process and a client in a separate process',
  repetitions: 5,
  jobs: [
    clientServerJob('bare', bare(1, SINGLE_WATCHER_MESSAGES)),
    clientServerJob('live', live(1, SINGLE_WATCHER_MESSAGES, MAX_LEAD_SINGLE)),
    clientServerJob('bare-ten', bare(10, TEN_WATCHER_MESSAGES)),
    clientServerJob('ten', live(10, TEN_WATCHER_MESSAGES, MAX_LEAD_TEN)),
    clientServerJob('catch-up', catchUp),
  ],
  rows: [
    ratio('live', 'live, one watcher', 'bare'),
    ratio('ten', 'live, ten watchers', 'bare-ten'),
    ratio('catch-up', 'catching up on 100,000 messages', 'bare'),
    ...['bare', 'live', 'bare-ten', 'ten', 'catch-up'].flatMap((name) => [
      metricRow(`watch.${name}.rate`, `${name}: message rate`, '/s', [name, 'messagesPerSecond']),
      metricRow(`watch.${name}.per-response`, `${name}: batch size`, '/response', [name, 'perResponse']),
      metricRow(`watch.${name}.missing`, `${name}: missing`, 'messages', [name, 'missing']),
    ]),
  ],
};
