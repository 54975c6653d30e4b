// A node of the course since 2021, as small as it can be: packets of JSON over UDP, control over HTTP. What it tells or asks goes to all its peers; what is lost
// comes with the next status, or is asked for again. Each file is one chunk. FAULT plants one of the mistakes that students make.
import { createHash, randomUUID } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

// counts-twice: a rumor that comes again is processed again; answers-once: a repeated request gets no second answer; lists-null and panics say it themselves
const FAULT = '';

const flag = (name) => process.argv[process.argv.indexOf(name) + 1];
const toAddress = (address) => [Number(address.split(':')[1]), address.split(':')[0]];

const own = flag('--nodeaddr');
const sender = createSocket('udp4'); // not the one that it listens on
const peers = new Set();
const rumors = []; // those of an origin in their order
const processed = [];
const [blocks, names, answered] = [new Map(), new Map(), new Set()];

function send(to, Type, Payload) {
  const Header = { PacketID: randomUUID(), Timestamp: Date.now() * 1e6, Source: own, RelayedBy: own, Destination: to };
  sender.send(JSON.stringify({ Header, Msg: { Type, Payload } }), ...toAddress(to));
}

const sendAll = (Type, Payload) => peers.forEach((peer) => send(peer, Type, Payload));

/** The last number of each origin. */
const status = () => Object.fromEntries(rumors.map(({ Origin, Sequence }) => [Origin, Sequence]));
const lastOf = (origin) => status()[origin] ?? 0;

/** Passes a rumor on that is the next one of its origin. */
function accept(rumor) {
  const step = rumor.Sequence - lastOf(rumor.Origin);
  if (step === 1) {
    rumors.push(rumor);
    sendAll('rumor', { Rumors: [rumor] });
  }
  if (step === 1 || (step === 0 && FAULT === 'counts-twice')) take(rumor);
}

/** Processes the message of a packet or of a rumor. */
function take({ Header, Msg }) {
  processed.push(Msg);
  HANDLERS[Msg.Type]?.(Msg.Payload, Header);
}

const HANDLERS = {
  rumor({ Rumors }, { Source, PacketID }) {
    Rumors.forEach(accept);
    send(Source, 'ack', { AckedPacketID: PacketID, Status: status() });
  },
  status(theirs, { Source }) {
    const Rumors = rumors.filter(({ Origin, Sequence }) => Sequence > (theirs[Origin] ?? 0));
    if (Rumors.length > 0) send(Source, 'rumor', { Rumors });
  },
  datarequest({ RequestID, Key }, { Source }) {
    if (FAULT === 'answers-once' && answered.has(RequestID)) return;
    answered.add(RequestID);
    send(Source, 'datareply', { RequestID, Key, Value: blocks.get(Key)?.toString('base64') ?? null });
  },
  datareply: ({ Key, Value }) => Value !== null && blocks.set(Key, Buffer.from(Value, 'base64')),
  searchrequest({ RequestID, Origin, Pattern }) {
    const held = namesLike(Pattern).filter((name) => blocks.has(names.get(name)));
    const Responses = held.map((Name) => ({
      Name,
      Metahash: names.get(Name),
      Chunks: [blocks.get(names.get(Name)).toString('base64')],
    }));
    send(Origin, 'searchreply', { RequestID, Responses });
  },
  searchreply: ({ Responses }) => Responses.forEach(({ Name, Metahash }) => names.set(Name, Metahash)),
};

const namesLike = (pattern) => [...names.keys()].filter((name) => new RegExp(pattern).test(name));

function keep(block) {
  const key = createHash('sha256').update(block).digest('hex');
  blocks.set(key, block);
  return key;
}

/** It repeats a request with the same id. */
async function fetchBlock(Key) {
  for (const RequestID = randomUUID(); !blocks.has(Key); await sleep(1000)) sendAll('datarequest', { RequestID, Key });
  return blocks.get(Key);
}

async function search({ Pattern, Budget, Timeout }) {
  sendAll('searchrequest', { RequestID: randomUUID(), Origin: own, Pattern, Budget });
  await sleep(Number.parseInt(Timeout)); // it is told in ms
  return JSON.stringify(namesLike(Pattern));
}

const PATHS = {
  'POST /messaging/peers': (body) => JSON.parse(body).forEach((peer) => peers.add(peer)),
  'POST /messaging/broadcast': (body) => accept({ Origin: own, Sequence: lastOf(own) + 1, Msg: JSON.parse(body) }),
  'GET /registry/messages': () => JSON.stringify(FAULT === 'lists-null' ? [null] : processed),
  'POST /datasharing/upload': (file) => keep(Buffer.from(keep(file))),
  'POST /datasharing/naming': (body) => void names.set(...JSON.parse(body)),
  'GET /datasharing/naming': (_, query) => names.get(query.get('name')),
  'POST /datasharing/searchAll': (body) => search(JSON.parse(body)),
  'GET /datasharing/download': async (_, query) => fetchBlock(String(await fetchBlock(query.get('key')))),
};

async function answer(request, response) {
  const { pathname, searchParams } = new URL(request.url, 'http://node');
  if (FAULT === 'panics' && pathname === '/messaging/broadcast') {
    console.error('2026/12/23 04:00:00 http: panic serving 127.0.0.1:4711: to be implemented\ngoroutine 7 [running]:'); // as Go has it
    return request.socket.destroy();
  }
  response.end(await PATHS[`${request.method} ${pathname}`](await buffer(request), searchParams));
}

createSocket('udp4', (bytes) => take(JSON.parse(bytes))).bind(...toAddress(own));
createServer((request, response) => void answer(request, response)).listen(...toAddress(flag('--proxyaddr')));
setInterval(() => sendAll('status', status()), 1000 * Number.parseFloat(flag('--antientropy')));
