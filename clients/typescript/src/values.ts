// What stands otherwise in messages than in programs: vectors, and lists in pages.
import type { VersionVectorEntry } from '../../../src/gen/peerster/v1/node.js';

/** For each origin the last id up to which everything is held. */
export type Vector = Readonly<Record<string, number>>;

export function toVector(origins: readonly VersionVectorEntry[]): Vector {
  return Object.fromEntries(origins.map(({ origin, lastId }) => [origin, lastId]));
}

export function fromVector(vector: Vector): VersionVectorEntry[] {
  return Object.entries(vector).map(([origin, lastId]) => ({ origin, lastId }));
}

/** The answer to a list method. */
interface Page {
  readonly nextPageToken: string;
}
/** Calls a list method. `page`: goes into the request. */
type ListCall<Answer extends Page> = (page: { readonly pageToken: string }) => Promise<Answer>;

/** The answers with the pages of a list, one after the other. */
export async function* pagesOf<Answer extends Page>(call: ListCall<Answer>): AsyncGenerator<Answer, void> {
  for (let pageToken = ''; ; ) {
    const answer = await call({ pageToken });
    yield answer;
    if (answer.nextPageToken === '') return;
    pageToken = answer.nextPageToken;
  }
}

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

/** A whole list. `field`: that of an answer which has the items. */
export async function readAll<
  Field extends string,
  Answer extends Page & { readonly [Name in Field]: readonly unknown[] },
>(call: ListCall<Answer>, field: Field): Promise<ItemOf<Answer[Field]>[]> {
  const all: ItemOf<Answer[Field]>[] = [];
  for await (const answer of pagesOf(call)) for (const item of answer[field]) all.push(item as ItemOf<Answer[Field]>);
  return all;
}
