// Measures WatchRumors throughput, for new messages and for a backlog, against a plain nice-grpc stream.

import { connect, jobOfTwo, LONE_NODE, SERVER } from '../harness/connect.js';
import { type Figures, figureRow, type Measurement, type Row, ratioRow } from '../harness/measurement.js';

/** Number of messages for a single watcher, for each of ten watchers, and in the backlog. */
const [ONE, EACH_OF_TEN, BACKLOG] = [40_000, 8_000, 100_000];
/**
 * Maximum number of messages by which the publisher may lead one watcher or ten watchers. With a larger lead, the
 * slowest watcher would fall behind and receive several messages per response.
 */
const [AHEAD_OF_ONE, AHEAD_OF_TEN] = [8, 1];

type Ends = Parameters<typeof jobOfTwo>[1];

const bare =
  (watchers: number, messages: number): Ends =>
  async (server, client) => {
    await connect(server, client, 'bare');
    await client.ask('watch', { name: SERVER, watchers, fromBeginning: false });
    const read = client.ask<Figures>('read', { messages });
    await server.ask('begin', { messages });
    return read;
  };

const live =
  (watchers: number, messages: number, ahead: number): Ends =>
  async (server, client) => {
    await connect(server, client, 'node', LONE_NODE);
    await client.ask('watch', { name: SERVER, watchers, fromBeginning: false });
    const read = client.ask<Figures>('read', { messages });
    await server.ask('follow', { messages, ahead });
    return read;
  };

const catchUp: Ends = async (server, client) => {
  await connect(server, client, 'node', LONE_NODE);
  await server.ask('feed', { messages: BACKLOG, each: 1_000 });
  await client.ask('watch', { name: SERVER, watchers: 1, fromBeginning: true });
  return client.ask<Figures>('read', { messages: BACKLOG });
};

const ratio = (id: string, about: string, yardstick: string): Row =>
  ratioRow(`watch.${id}.ratio`, `${about}: message rate ÷ baseline`, 'messagesPerSecond', [id, yardstick]);

export const watch: Measurement = {
  name: 'watch',
  about: 'WatchRumors with a publisher in the server process and a client in a separate process',
  repetitions: 5,
  jobs: [
    jobOfTwo('bare', bare(1, ONE)),
    jobOfTwo('live', live(1, ONE, AHEAD_OF_ONE)),
    jobOfTwo('bare-ten', bare(10, EACH_OF_TEN)),
    jobOfTwo('ten', live(10, EACH_OF_TEN, AHEAD_OF_TEN)),
    jobOfTwo('catch-up', catchUp),
  ],
  rows: [
    ratio('live', 'live, one watcher', 'bare'),
    ratio('ten', 'live, ten watchers', 'bare-ten'),
    ratio('catch-up', 'catching up on 100,000 messages', 'bare'),
    ...['bare', 'live', 'bare-ten', 'ten', 'catch-up'].flatMap((name) => [
      figureRow(`watch.${name}.rate`, `${name}: message rate`, '/s', [name, 'messagesPerSecond']),
      figureRow(`watch.${name}.per-response`, `${name}: batch size`, '/response', [name, 'perResponse']),
      figureRow(`watch.${name}.missing`, `${name}: missing`, 'messages', [name, 'missing']),
    ]),
  ],
};
