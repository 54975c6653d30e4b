// Converts version vectors and paginated lists between their API form and plain JavaScript values. The web UI also
// uses this module, so keep it free of run-time imports.
import type { VersionVectorEntry } from '../../../src/gen/peerster/v1/node.js';

/**
 * Maps each origin to the highest ID up to which a node has every rumor of that origin, for example `{ alice: 3 }`.
 * It covers one epoch per origin. A node reports the latest epoch that it has seen. For waits, see `Node.awaitRumors`.
 */
export type VersionVector = Readonly<Record<string, number>>;

/** Converts the API's entries to a version vector. */
export function toVersionVector(entries: readonly VersionVectorEntry[]): VersionVector {
  return Object.fromEntries(entries.map(({ origin, lastId }) => [origin, lastId]));
}

/** Converts a version vector to the API's entries. */
export function fromVersionVector(vector: VersionVector): VersionVectorEntry[] {
  return Object.entries(vector).map(([origin, lastId]) => ({ origin, lastId }));
}

/** The response of a list RPC. */
interface Page {
  readonly nextPageToken: string;
}

/** Calls a list RPC. The implementation must copy `page` into the request. */
type ListCall<Response extends Page> = (page: { readonly pageToken: string }) => Promise<Response>;

/** Yields every page of a list RPC in order. */
export async function* pagesOf<Response extends Page>(call: ListCall<Response>): AsyncGenerator<Response, void> {
  for (let pageToken = ''; ; ) {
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
