import { fingerprint } from '../../core/hashing/fingerprint.js';
import { invalidRequest } from '../../core/protocol/errors.js';

/**
 * Pages of lists. Every list method takes `page_size` and `page_token`, and returns `next_page_token`. The token has the place where the next page
 * begins, and a checksum of that and of what is listed: with another method or filter it would give a wrong page, and is refused.
 */
export interface PageRequest {
  readonly pageSize: number;
  readonly pageToken: string;
}

/** The size of a page that names none, and the most that one can have. */
export interface PageBounds {
  readonly fallback: number;
  readonly most: number;
}

/** Those of lists whose items are small. */
const SMALL_ITEMS: PageBounds = { fallback: 1_000, most: 10_000 };

/** Throws INVALID_REQUEST for a negative size. */
export function pageSizeOf(
  { pageSize }: Pick<PageRequest, 'pageSize'>,
  { fallback, most }: PageBounds = SMALL_ITEMS,
): number {
  if (pageSize < 0)
    throw invalidRequest(
      `invalid page_size ${pageSize}: must be between 0 and ${most} (0 selects the default of ${fallback})`,
    );
  return pageSize === 0 ? fallback : Math.min(pageSize, most);
}

/** A page of a list that is at hand. `what`: the list, with all that selects its items. Throws INVALID_REQUEST. */
export function pageOf<Item>(
  items: readonly Item[],
  request: PageRequest,
  what: string,
): { readonly page: readonly Item[]; readonly nextPageToken: string } {
  const [begin = 0] = readPageToken(request, what);
  const end = begin + pageSizeOf(request);
  return { page: items.slice(begin, end), nextPageToken: end < items.length ? writePageToken(what, end) : '' };
}

/** `place`: numbers by which the list method finds the beginning of the next page. */
export function writePageToken(what: string, ...place: readonly number[]): string {
  const numbers = place.join('.');
  return `${numbers}.${fingerprint(`${numbers} ${what}`).toString(36)}`;
}

/** The numbers of a token; none for the first page. Throws INVALID_REQUEST. */
export function readPageToken({ pageToken }: Pick<PageRequest, 'pageToken'>, what: string): readonly number[] {
  if (pageToken === '') return [];
  const place = pageToken.split('.').slice(0, -1).map(Number);
  if (writePageToken(what, ...place) === pageToken) return place;
  throw invalidRequest(
    'invalid page_token: it is malformed or belongs to a different list or filter; omit it to start from the first page',
  );
}
