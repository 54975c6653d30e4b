// Conformance checks for the node's output lines and for the command lines of the node and its client (sections O and C
// of docs/reference/protocol.md).
import { privateMessage, routeRumor, rumor, simple, status, want } from '../../../core/protocol/packet.js';
import { type Check, expectLine, expectLineAndPeers, type Harness } from '../harness/harness.js';
import { SyncedPeers } from '../harness/synced-peers.js';
import { createFailedPrerequisiteError, InconclusiveError, ViolationError } from '../requirement.js';

const rumorLinesCheck: Check = {
  requirements: {
    O6: 'A node must print a RUMOR line for each new rumor, followed by a PEERS line.',
    O19: 'A node must print duplicate rumors and route rumors in the same format as new rumors.',
    O8: 'A node must list its peers in a PEERS line.',
    O9: 'A node must print a MONGERING line when it sends a rumor to a peer.',
  },
  async run(harness) {
    const [a, b] = [harness.peer(0), harness.peer(1)];
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'hello Ann'));
    await expectLineAndPeers(harness, 'O6', `RUMOR origin Ann from ${a.address} ID 1 contents hello Ann`);
    await harness.sendAndAwaitAck(b, rumor('Ann', 2, 'again'));
    await expectLine(harness, 'O6', `RUMOR origin Ann from ${b.address} ID 2 contents again`);
    harness.markPassed('O6');
    // Accept the peers in any order. Another check verifies that they are listed in the order of their addition (P2).
    const addresses = [0, 1, 2].map((number) => harness.peer(number).address);
    const listsPeers = (line: string) => {
      const listed = /PEERS (\S+)/.exec(line)?.[1]?.split(',') ?? [];
      return addresses.every((address) => listed.includes(address));
    };
    await harness.expect('O8', `the line "PEERS ${addresses.join(',')}"`, () => harness.lines().some(listsPeers));
    harness.markPassed('O8');
    if (!(await harness.waitFor(() => harness.peers.some((peer) => peer.rumors().length > 0))))
      throw createFailedPrerequisiteError('G3');
    const isSent = () => harness.lines().some((line) => /^MONGERING with \S+\s*$/.test(line));
    await harness.expect('O9', 'a "MONGERING with …" line', isSent);
    harness.markPassed('O9');
    b.send(rumor('Ann', 1, 'hello Ann'));
    await expectLineAndPeers(harness, 'O19', `RUMOR origin Ann from ${b.address} ID 1 contents hello Ann`);
    b.send(routeRumor('Ann', 3));
    await expectLineAndPeers(harness, 'O19', `RUMOR origin Ann from ${b.address} ID 3 contents`);
  },
};

const routeLinesCheck: Check = {
  requirements: {
    O12: 'A node must print a DSDV line when a newer rumor updates a route, unless that rumor is a route rumor.',
  },
  async run(harness) {
    const [a, b] = [harness.peer(0), harness.peer(1)];
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'hello Ann'));
    await expectLine(harness, 'O12', `DSDV Ann ${a.address}`);
    await harness.sendAndAwaitAck(b, routeRumor('Ann', 2));
    // Bob's rumor serves as a marker. Any output for the route rumor appears before the DSDV line for Bob.
    await harness.sendAndAwaitAck(b, rumor('Bob', 1, 'hello Bob'));
    await expectLine(harness, 'O12', `DSDV Bob ${b.address}`);
    const line = `DSDV Ann ${b.address}`;
    if (harness.lines().some((each) => each.trimEnd() === line))
      throw new ViolationError('O12', 'no DSDV line for a route rumor', line);
    await harness.sendAndAwaitAck(b, rumor('Ann', 3, 'again'));
    await expectLine(harness, 'O12', line);
  },
};

const statusLinesCheck: Check = {
  requirements: {
    O7: 'A node must print a STATUS line for each Status that it receives, followed by a PEERS line.',
    O11: 'A node must print an IN SYNC WITH line when a peer has the same rumors.',
  },
  async run(harness) {
    const a = harness.peer(0);
    const syncedPeers = new SyncedPeers(harness);
    await syncedPeers.preloadRumors(rumor('Ann', 1, 'hello'));
    a.send(syncedPeers.vector());
    await expectLine(harness, 'O11', `IN SYNC WITH ${a.address}`);
    harness.markPassed('O11');
    a.send(status([want('Ann', 3), want('Bob', 2)]));
    await expectLineAndPeers(harness, 'O7', `STATUS from ${a.address} peer Ann nextID 3 peer Bob nextID 2`);
  },
};

const coinLineCheck: Check = {
  requirements: { O10: 'A node must print a FLIPPED COIN line when it forwards a rumor after a coin flip.' },
  async run(harness) {
    const syncedPeers = new SyncedPeers(harness);
    const heads = () => harness.lines().some((line) => /^FLIPPED COIN sending rumor to \S+\s*$/.test(line));
    // Even a fair coin shows 20 tails in a row with probability 2^-20. The attempt is then inconclusive.
    for (let id = 1; id <= 20 && !heads(); id++) await syncedPeers.spread(rumor('Ann', id, `text ${id}`));
    const wasForwarded =
      syncedPeers.deliveries.length > new Set(syncedPeers.deliveries.map(({ rumor: { id } }) => id)).size;
    if (!wasForwarded && !heads()) throw new InconclusiveError('no coin flip came up heads');
    await harness.expect('O10', 'a "FLIPPED COIN sending rumor to …" line', heads);
  },
};

const lineOrderCheck: Check = {
  requirements: {
    O18: 'A node must print the lines for a rumor in the order RUMOR, PEERS, DSDV and MONGERING. For a Status, the order is STATUS, PEERS and IN SYNC WITH.',
  },
  async run(harness) {
    const a = harness.peer(0);
    // The Status must cover the node's route rumors, or else the node is not in sync.
    a.send(new SyncedPeers(harness).vector());
    await expectInOrder(harness, ['STATUS', 'PEERS', 'IN SYNC WITH']);
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'hello'));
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
  if (all === undefined) throw new InconclusiveError(`the node did not print all of these lines: ${starts.join(', ')}`);
  const positions = starts.map(after);
  const seen = starts.toSorted((one, other) => after(one) - after(other));
  if (positions.some((place, i) => place < (positions[i - 1] ?? 0)))
    throw new ViolationError('O18', starts.join(', '), seen.join(', '));
}

const clientLineCheck: Check = {
  requirements: { O3: 'A node must print a CLIENT MESSAGE line for each client message, followed by a PEERS line.' },
  async run(harness) {
    await harness.runClient({ text: 'hello from the client' });
    await expectLineAndPeers(harness, 'O3', 'CLIENT MESSAGE hello from the client');
  },
};

const privateLinesCheck: Check = {
  requirements: {
    O4: 'A node must print a CLIENT MESSAGE line with the destination for each private message from a client.',
    O13: 'A node must print a PRIVATE line for each private message that is addressed to it.',
  },
  async run(harness) {
    const a = harness.peer(0);
    a.send(privateMessage('Zoe', 0, 'for your eyes', harness.name, 4));
    await expectLine(harness, 'O13', 'PRIVATE origin Zoe hop-limit 4 contents for your eyes');
    harness.markPassed('O13');
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'here'));
    await harness.runClient({ text: 'secret', dest: 'Ann' });
    await expectLine(harness, 'O4', 'CLIENT MESSAGE secret dest Ann');
  },
};

const simpleLineCheck: Check = {
  requirements: {
    O5: 'A node must print a SIMPLE MESSAGE line for each SimpleMessage that it receives, followed by a PEERS line.',
  },
  setup: { simple: true },
  async run(harness) {
    const a = harness.peer(0);
    a.send(simple('Ann', a.address, 'hello'));
    await expectLineAndPeers(harness, 'O5', `SIMPLE MESSAGE origin Ann from ${a.address} contents hello`);
  },
};

const nodeFlagsCheck: Check = {
  requirements: {
    C2: 'A node must accept the given command-line flags and take part in gossip.',
    P1: 'A node must send packets from its gossip address, because peers identify it by that address.',
  },
  needsSockets: true,
  run: async (harness) => void (await harness.sendAndAwaitAck(harness.peer(0), rumor('Ann', 1, 'hello'))),
};

const clientFlagsCheck: Check = {
  requirements: {
    C4: 'A client must accept -msg.',
    C5: 'A client must reject invalid flag combinations and malformed hashes with exit status 1.',
  },
  needsSockets: true,
  async run(harness) {
    await harness.runClient({ text: 'hello' });
    harness.markPassed('C4');
    const cases = [
      [{ text: 'x', file: 'y' }, 'ERROR (Bad argument combination)'],
      [{ file: 'y', request: 'no hash' }, 'ERROR (Unable to decode hex hash)'],
    ] as const;
    for (const [clientArguments, line] of cases) {
      const { status, lines, reason } = await harness.tryClient(clientArguments);
      const texts = lines.map(({ text }) => text.trim());
      const isCorrect = status === 1 && texts.includes(line);
      if (!isCorrect)
        throw new ViolationError('C5', `${line} and exit status 1`, `${texts.join(' / ') || 'no output'} (${reason})`);
    }
  },
};

export const OUTPUT_CHECKS: readonly Check[] = [
  rumorLinesCheck,
  routeLinesCheck,
  statusLinesCheck,
  coinLineCheck,
  lineOrderCheck,
  clientLineCheck,
  privateLinesCheck,
  simpleLineCheck,
  nodeFlagsCheck,
  clientFlagsCheck,
];
