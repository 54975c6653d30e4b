// What a node prints, and how it and its client are called.
import { privateMessage, rumor, simple, status, want } from '../../../core/protocol/packet.js';
import { type Check, expectLine, expectLineAndPeers, type Harness, SyncedPeers } from '../harness/harness.js';
import { InconclusiveError, ViolationError } from '../requirement.js';

const gossip: Check = {
  requirements: {
    O6: 'prints a new rumor that comes, then its peers',
    O19: 'prints old rumors and route rumors in the same way',
    O8: 'prints its peers',
    O9: 'prints to whom it sends a rumor',
  },
  async run(harness) {
    const [a, b] = [harness.peer(0), harness.peer(1)];
    await harness.sendUntilHeld(a, rumor('Ann', 1, 'hello Ann'));
    await expectLineAndPeers(harness, 'O6', `RUMOR origin Ann from ${a.address} ID 1 contents hello Ann`);
    await expectLine(harness, 'O8', `PEERS ${[0, 1, 2].map((number) => harness.peer(number).address).join(',')}`);
    const isSent = () => harness.lines().some((line) => /^MONGERING with \S+\s*$/.test(line));
    await harness.expect('O9', 'a line MONGERING with …', isSent);
    harness.markKept('O9');
    b.send(rumor('Ann', 1, 'hello Ann'));
    await expectLineAndPeers(harness, 'O19', `RUMOR origin Ann from ${b.address} ID 1 contents hello Ann`);
    b.send(rumor('Ann', 2, ''));
    await expectLineAndPeers(harness, 'O19', `RUMOR origin Ann from ${b.address} ID 2 contents`);
    await harness.sendUntilHeld(b, rumor('Ann', 3, 'again'));
    await expectLine(harness, 'O6', `RUMOR origin Ann from ${b.address} ID 3 contents again`);
  },
};

const routes: Check = {
  requirements: { O12: 'prints the route that a newer rumor with a text sets, and none for a route rumor' },
  async run(harness) {
    const [a, b] = [harness.peer(0), harness.peer(1)];
    await harness.sendUntilHeld(a, rumor('Ann', 1, 'hello Ann'));
    await expectLine(harness, 'O12', `DSDV Ann ${a.address}`);
    await harness.sendUntilHeld(b, rumor('Ann', 2, ''));
    await harness.sendUntilHeld(b, rumor('Bob', 1, 'hello Bob')); // its line comes after those of the route rumor
    await expectLine(harness, 'O12', `DSDV Bob ${b.address}`);
    const line = `DSDV Ann ${b.address}`;
    if (harness.lines().some((each) => each.trimEnd() === line))
      throw new ViolationError('O12', 'no line DSDV for a route rumor', line);
    await harness.sendUntilHeld(b, rumor('Ann', 3, 'again'));
    await expectLine(harness, 'O12', line);
  },
};

const statuses: Check = {
  requirements: {
    O7: 'prints every Status that comes, then its peers',
    O11: 'prints with whom it is in sync',
  },
  async run(harness) {
    const a = harness.peer(0);
    const syncedPeers = new SyncedPeers(harness);
    await syncedPeers.giveRumors(rumor('Ann', 1, 'hello'));
    a.send(syncedPeers.vector());
    await expectLine(harness, 'O11', `IN SYNC WITH ${a.address}`);
    a.send(status([want('Ann', 3), want('Bob', 2)]));
    await expectLineAndPeers(harness, 'O7', `STATUS from ${a.address} peer Ann nextID 3 peer Bob nextID 2`);
  },
};

const coin: Check = {
  requirements: { O10: 'prints to whom the coin sends a rumor' },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const heads = () => harness.lines().some((line) => /^FLIPPED COIN sending rumor to \S+\s*$/.test(line));
    for (let id = 1; id <= 20 && !heads(); id++) await syncedPeers.spread(rumor('Ann', id, `text ${id}`));
    const wentOn = syncedPeers.deliveries.length > new Set(syncedPeers.deliveries.map(({ rumor: { id } }) => id)).size;
    if (!wentOn && !heads()) throw new InconclusiveError('no coin came up heads');
    await harness.expect('O10', 'a line FLIPPED COIN sending rumor to …', heads);
  },
};

const order: Check = {
  requirements: { O18: 'prints RUMOR, PEERS, DSDV, MONGERING in this order, and STATUS, PEERS, IN SYNC WITH' },
  async run(harness) {
    const a = harness.peer(0);
    a.send(status([]));
    await expectInOrder(harness, ['STATUS', 'PEERS', 'IN SYNC WITH']);
    await harness.sendUntilHeld(a, rumor('Ann', 1, 'hello'));
    await expectInOrder(harness, ['RUMOR', 'PEERS', 'DSDV', 'MONGERING']);
  },
};

async function expectInOrder(harness: Harness, starts: readonly string[]): Promise<void> {
  const at = (start: string) => harness.lines().findIndex((line) => line.startsWith(start));
  const first = () => at(starts[0] as string);
  const after = (start: string) =>
    harness
      .lines()
      .slice(first())
      .findIndex((line) => line.startsWith(start));
  const all = await harness.waitFor(() => first() >= 0 && starts.every((start) => after(start) >= 0));
  if (all === undefined) throw new InconclusiveError(`not all of these lines are printed: ${starts.join(', ')}`);
  const places = starts.map(after);
  const seen = starts.toSorted((one, other) => after(one) - after(other));
  if (places.some((place, i) => place < (places[i - 1] ?? 0)))
    throw new ViolationError('O18', starts.join(', '), seen.join(', '));
}

const texts: Check = {
  requirements: { O3: "prints a client's text, then its peers" },
  async run(harness) {
    await harness.runClient({ text: 'hello from the client' });
    await expectLineAndPeers(harness, 'O3', 'CLIENT MESSAGE hello from the client');
  },
};

const privates: Check = {
  requirements: {
    O4: "prints a client's private text",
    O13: 'prints a private message that is for itself',
  },
  async run(harness) {
    const a = harness.peer(0);
    a.send(privateMessage('Zoe', 0, 'for your eyes', harness.name, 4));
    await expectLine(harness, 'O13', 'PRIVATE origin Zoe hop-limit 4 contents for your eyes');
    await harness.sendUntilHeld(a, rumor('Ann', 1, 'here'));
    await harness.runClient({ text: 'secret', dest: 'Ann' });
    await expectLine(harness, 'O4', 'CLIENT MESSAGE secret dest Ann');
  },
};

const simples: Check = {
  requirements: { O5: 'prints a SimpleMessage that comes, then its peers' },
  setup: { simple: true },
  async run(harness) {
    const a = harness.peer(0);
    a.send(simple('Ann', a.address, 'hello'));
    await expectLineAndPeers(harness, 'O5', `SIMPLE MESSAGE origin Ann from ${a.address} contents hello`);
  },
};

const flags: Check = {
  requirements: {
    C2: 'starts with the flags that it was given, and takes part',
    P1: 'sends from its gossip address, which others take for its own',
  },
  needsSockets: true,
  run: async (harness) => void (await harness.sendUntilHeld(harness.peer(0), rumor('Ann', 1, 'hello'))),
};

const client: Check = {
  requirements: {
    C4: 'a client takes -msg, and -msg with -dest',
    C5: 'a client refuses combinations that mean nothing, and a hash that is none, with exit status 1',
  },
  needsSockets: true,
  async run(harness) {
    const good = await harness.tryClient({ text: 'hello' });
    if (good.status !== 0) throw new InconclusiveError(`the client failed: ${good.lines.at(-1)?.text ?? good.why}`);
    harness.markKept('C4');
    const cases = [
      [{ text: 'x', file: 'y' }, 'ERROR (Bad argument combination)'],
      [{ file: 'y', request: 'no hash' }, 'ERROR (Unable to decode hex hash)'],
    ] as const;
    for (const [clientArguments, line] of cases) {
      const { status, lines, why } = await harness.tryClient(clientArguments);
      const texts = lines.map(({ text }) => text.trim());
      const isRight = status === 1 && texts.includes(line);
      if (!isRight)
        throw new ViolationError('C5', `${line} and exit status 1`, `${texts.join(' / ') || 'nothing'}, and ${why}`);
    }
  },
};

export const LINES_CHECKS: readonly Check[] = [
  gossip,
  routes,
  statuses,
  coin,
  order,
  texts,
  privates,
  simples,
  flags,
  client,
];
