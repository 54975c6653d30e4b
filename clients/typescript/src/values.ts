// Converts version vectors and paginated lists between their API form and plain JavaScript values. The web UI also
// uses this module, so keep it free of run-time imports.
import type { VersionVectorEntry } from '../../../src/gen/peerster/v1/node.js';

/**
 * Maps each origin to the highest ID up to which a node has every rumor of that origin. On a standalone node, the keys
 * have the form `name@epoch`. In a test network, a key is just the name, as in `{ n1: 3 }`, unless the name has several
 * epochs because its node has restarted. The course mode has no epochs. For waits, see `Node.awaitRumors`.
 */
export type VersionVector = Readonly<Record<string, number>>;

const KEY_WITH_EPOCH = /^(.+)@([0-9a-f]{16})$/;

/** The epoch of each key of the vectors that the client has returned. A key may omit its epoch. */
const epochsByVector = new WeakMap<VersionVector, ReadonlyMap<string, string | undefined>>();

/** Returns a version vector with the given keys, which remembers the epoch of each entry. */
export function toKeyedVector(entries: readonly (readonly [key: string, entry: VersionVectorEntry])[]): VersionVector {
  const vector = Object.fromEntries(entries.map(([key, { lastId }]) => [key, lastId]));
  epochsByVector.set(vector, new Map(entries.map(([key, { epoch }]) => [key, epoch || undefined])));
  return vector;
}

/** Converts the API's entries to a version vector. In a test network, a key omits the epoch if the name is unambiguous. */
export function toVersionVector(entries: readonly VersionVectorEntry[], isInNetwork = false): VersionVector {
  const counts = new Map<string, number>();
  for (const { origin } of entries) counts.set(origin, (counts.get(origin) ?? 0) + 1);
  const keyOf = ({ origin, epoch }: VersionVectorEntry): string =>
    epoch && (!isInNetwork || counts.get(origin) !== 1 || KEY_WITH_EPOCH.test(origin)) ? `${origin}@${epoch}` : origin;
  return toKeyedVector(entries.filter(({ lastId }) => lastId > 0).map((entry) => [keyOf(entry), entry]));
}

/** Converts a version vector to the API's entries. */
export function fromVersionVector(vector: VersionVector): VersionVectorEntry[] {
  return Object.entries(vector).map(([key, lastId]) => {
    const [, origin = key, epoch = epochsByVector.get(vector)?.get(key)] = KEY_WITH_EPOCH.exec(key) ?? [];
    return { origin, epoch, lastId };
  });
}

/** The response of a list RPC. */
interface Page {
  readonly nextPageToken: string;
}

/** Calls a list RPC. The implementation must copy `page` into the request. */
type ListCall<Response extends Page> = (page: { readonly pageToken: string }) => Promise<Response>;

/** Yields every page of a list RPC in order. */
export async function* pagesOf<Response extends Page>(call: ListCall<Response>): AsyncGenerator<Response, void> {
  for (let pageToken = ''; ;) {
    const response = await call({ pageToken });
    yield response;
    if (response.nextPageToken === '') return;
    pageToken = response.nextPageToken;
  }
}

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

/** Returns the items of all pages of a list RPC. `field` names the response field that contains the items. */
export async function readAll<
  Field extends string,
  Response extends Page & { readonly [Name in Field]: readonly unknown[] },
>(call: ListCall<Response>, field: Field): Promise<ItemOf<Response[Field]>[]> {
  const items: ItemOf<Response[Field]>[] = [];
  for await (const page of pagesOf(call)) for (const item of page[field]) items.push(item as ItemOf<Response[Field]>);
  return items;
}
