import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import { readAll } from '../../../clients/typescript/src/values.js';
import { NetworkEngine, type Replay } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { type Api } from '../api/api.js';

/** Parts in which the run is played, so that its progress can be shown. */
const PARTS = 20;

/** A replay that was played. */
export interface PlayedReplay {
  /** The name of its network, whose time stands still now. */
  readonly network: string;
  /** Whether its digest is that of the first run; undefined: there is none to compare with. */
  readonly isSame: boolean | undefined;
  /** The assertions of its file that do not hold, each with what was measured. */
  readonly broken: readonly string[];
}

/**
 * Creates the network of a replay, and plays it as fast as it can. `onProgress`: called with shares from 0 to 1. Only in virtual time, whatever the
 * replay says: any page may lead to its link, which must not start the programs that a server starts for its own user.
 */
export async function playReplay(
  { networks }: Api,
  replay: Replay,
  signal: AbortSignal,
  onProgress: (share: number) => void,
): Promise<PlayedReplay> {
  const taken = new Set((await readAll((page) => networks.listNetworks(page), 'networks')).map(({ name }) => name));
  const request = replay.network ?? {};
  const wanted = replay.network?.name ?? '';
  const { network } = await networks.createNetwork(
    { ...request, name: taken.has(wanted) ? '' : wanted, digest: replay.digest !== '', engine: NetworkEngine.EMULATED },
    { signal },
  );
  const name = network?.name ?? '';
  try {
    return await play(networks, name, replay, signal, onProgress);
  } catch (error) {
    await networks.deleteNetwork({ network: name }); // nobody knows of it yet
    throw error;
  }
}

async function play(
  networks: Api['networks'],
  name: string,
  replay: Replay,
  signal: AbortSignal,
  onProgress: (share: number) => void,
): Promise<PlayedReplay> {
  await keepEvents(networks, name);
  if (replay.actions.length > 0)
    await networks.runTimeline({ network: name, entries: replay.actions, deferValidation: true });
  const end = fromDuration(replay.endTime);
  let from = 0;
  for (let part = 1; part <= PARTS; part++) {
    const to = part < PARTS ? Math.floor((end * part) / PARTS) : end; // which may be no whole ms
    await networks.advance({ network: name, duration: toDuration(to - from) }, { signal });
    from = to;
    onProgress(part / PARTS);
  }
  const { digest, result } = await networks.getReport({ network: name });
  return {
    network: name,
    isSame: replay.digest === '' ? undefined : digest === replay.digest,
    broken: result?.reasons ?? [],
  };
}

/** A network keeps its events from the first watch on. */
async function keepEvents(networks: Api['networks'], network: string): Promise<void> {
  for await (const { event } of networks.watchNetwork({ network })) if (event.case === 'subscribed') return;
}

/** Most bytes of a replay: an address that unpacks to more was not made by this page. */
const MOST_BYTES = 5_000_000;

/** How the fragment of an address with a replay begins. */
export const REPLAY_FRAGMENT = '#replay=';

/**
 * A replay as the fragment of an address, `#replay=…`: the message peerster.v1alpha.Replay as bytes, compressed, in base64url. It needs no server, only
 * CompressionStream, which browsers and Node have. `beginning`: of a fragment with something else.
 */
export async function encodeReplay(replay: Uint8Array, beginning = REPLAY_FRAGMENT): Promise<string> {
  const packed = await collect(
    toStream(replay).pipeThrough(new CompressionStream('deflate-raw')),
    Number.POSITIVE_INFINITY,
  );
  const characters = Array.from(packed, (byte) => String.fromCharCode(byte)).join('');
  return beginning + btoa(characters).replaceAll('+', '-').replaceAll('/', '_').replace(/=+$/, '');
}

/** The bytes of such a fragment. Throws an Error that says what to do. */
export async function decodeReplay(fragment: string): Promise<Uint8Array> {
  try {
    const characters = atob(
      fragment
        .slice(fragment.indexOf('=') + 1)
        .replaceAll('-', '+')
        .replaceAll('_', '/'),
    );
    const packed = Uint8Array.from(characters, (character) => character.charCodeAt(0));
    return await collect(toStream(packed).pipeThrough(new DecompressionStream('deflate-raw')), MOST_BYTES);
  } catch (cause) {
    throw new Error('this link is incomplete; copy the entire URL', { cause });
  }
}

function toStream(bytes: Uint8Array): ReadableStream<Uint8Array<ArrayBuffer>> {
  return new ReadableStream({
    start(controller) {
      controller.enqueue(bytes as Uint8Array<ArrayBuffer>);
      controller.close();
    },
  });
}

async function collect(stream: ReadableStream<Uint8Array>, most: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  const reader = stream.getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    size += next.value.length;
    if (size > most) throw new Error(`the decompressed data exceeds ${most} bytes`);
    chunks.push(next.value);
  }
  const all = new Uint8Array(size);
  let at = 0;
  for (const chunk of chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}
