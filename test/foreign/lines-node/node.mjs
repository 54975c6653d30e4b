// A node that answers events by lines of JSON (docs/lines.md): mongering with anti-entropy and nothing else. `--fault NAME` plants a mistake, and
// GO_MUTANTS in ../mutants.ts has the requirement that each breaks on sockets.
import { createInterface } from 'node:readline';
import { decode, encodeRumor, encodeStatus } from './packets.mjs';

const fault = process.argv[process.argv.indexOf('--fault') + 1];
const isReusable = process.argv.includes('--reusable');
let node;

class Gossiper {
  rumors = new Map();
  inFlight = new Map();

  constructor({ name, peers, seed, settings }) {
    Object.assign(this, { name, peers, settings, seed });
    act({ timer: 'anti-entropy', after: settings.antiEntropy });
  }

  onTimer(timer) {
    if (timer === 'anti-entropy') {
      this.sendStatus(this.randomPeer());
      act({ timer, after: this.settings.antiEntropy });
    } else this.flipCoin(timer);
  }

  publish(text) {
    const id = this.nextId(this.name) - (fault === 'ids-start-at-0' ? 1 : 0);
    this.store({ origin: this.name, id, text });
  }

  receive(datagram, from) {
    const { rumor, nextIds } = decode(datagram);
    if (rumor !== undefined) {
      if (rumor.id === this.nextId(rumor.origin)) this.store(rumor, from);
      if (fault !== 'no-acknowledgement') this.sendStatus(from);
    }
    if (nextIds !== undefined) this.compare(nextIds, from);
  }

  store(rumor, from) {
    const known = this.rumors.get(rumor.origin) ?? [];
    this.rumors.set(rumor.origin, [...known, rumor]);
    act({ print: `RUMOR origin ${rumor.origin} from ${from ?? 'its client'} ID ${rumor.id} contents ${rumor.text}` });
    this.monger(rumor, this.randomPeer(from));
  }

  /** Whoever has more sends the first rumor that the other one lacks, or asks for it. */
  compare(nextIds, from) {
    const missing = [...this.rumors].find(([origin, known]) => (nextIds.get(origin) ?? 1) <= known.length);
    if (missing !== undefined) this.monger(missing[1][Math.max(1, nextIds.get(missing[0]) ?? 1) - 1], from);
    else if ([...nextIds].some(([origin, nextId]) => nextId > this.nextId(origin))) this.sendStatus(from);
    for (const [key, { rumor, to }] of this.inFlight)
      if (to === from && rumor.id < (nextIds.get(rumor.origin) ?? 1)) this.flipCoin(key);
  }

  flipCoin(key) {
    const { rumor, to } = this.inFlight.get(key);
    this.inFlight.delete(key);
    act({ timer: key, after: null });
    if (this.random() < 0.5) this.monger(rumor, this.randomPeer(to));
  }

  monger(rumor, to) {
    const key = `${rumor.origin} ${rumor.id} ${to}`;
    if (to === undefined || this.inFlight.has(key)) return;
    this.inFlight.set(key, { rumor, to });
    act({ timer: key, after: this.settings.ackTimeout });
    send(encodeRumor(rumor), to);
  }

  sendStatus(to) {
    if (to !== undefined) send(encodeStatus([...this.rumors].map(([origin, known]) => [origin, known.length + 1])), to);
  }

  nextId(origin) {
    return (this.rumors.get(origin)?.length ?? 0) + 1;
  }

  randomPeer(except) {
    const others = this.peers.filter((peer) => peer !== except);
    return others[Math.floor(this.random() * others.length)];
  }

  /** 0 up to 1, from the seed alone (mulberry32). */
  random() {
    if (fault === 'own-dice') return Math.random();
    this.seed = (this.seed + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(this.seed ^ (this.seed >>> 15), 1 | this.seed);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }
}

function answer(event) {
  if (event.event === 'start') {
    node = new Gossiper(event);
    if (isReusable) act({ reusable: true });
  } else if (event.event === 'datagram') node.receive(Buffer.from(event.data, 'base64'), event.from);
  else if (event.event === 'timer') node.onTimer(event.timer);
  else if (event.event === 'send' && event.dest !== undefined) act({ error: 'it has no private messages' });
  else if (event.event === 'send') (MISDEEDS[event.text] ?? (() => node.publish(event.text)))();
  else if (event.event === 'peer')
    node.peers = event.add ? [...node.peers, event.add] : node.peers.filter((peer) => peer !== event.remove);
}

/** What a program may not do, by the text that asks for it. */
const MISDEEDS = {
  print: () => process.stdout.write('a line of a log\n'),
  end: () => process.exit(3),
  hang: () => {
    for (;;);
  },
};

let actions = [];
const act = (action) => void actions.push(JSON.stringify(action));
const send = (bytes, to) => act({ send: Buffer.from(bytes).toString('base64'), to });

createInterface({ input: process.stdin }).on('line', (line) => {
  answer(JSON.parse(line));
  process.stdout.write(`${[...actions, '{"done":true}'].join('\n')}\n`);
  actions = [];
});
