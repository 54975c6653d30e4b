// Pagination for list methods (AIP-158), which take `page_size` and `page_token` and return `next_page_token`.
//
// A page token contains the position of the next page and a checksum. The checksum covers the position and a key that
// identifies the list, so a token from another method or filter is rejected instead of returning the wrong page.

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { invalidRequest } from '../../core/protocol/errors.js';

/** The pagination fields of a list request. */
export interface PageRequest {
  readonly pageSize: number;
  readonly pageToken: string;
}

/** The default and maximum number of items per page. */
export interface PageSizeLimits {
  readonly defaultSize: number;
  readonly maxSize: number;
}

/** Page size limits for lists of small items. */
const DEFAULT_PAGE_LIMITS: PageSizeLimits = { defaultSize: 1_000, maxSize: 10_000 };

/**
 * Returns the requested page size, after applying the default and the maximum. Throws INVALID_REQUEST if the requested
 * size is negative.
 */
export function resolvePageSize(
  { pageSize }: Pick<PageRequest, 'pageSize'>,
  { defaultSize, maxSize }: PageSizeLimits = DEFAULT_PAGE_LIMITS,
): number {
  if (pageSize < 0)
    throw invalidRequest(
      `invalid page_size ${pageSize}: must be between 0 and ${maxSize} (0 selects the default of ${defaultSize})`,
    );
  return pageSize === 0 ? defaultSize : Math.min(pageSize, maxSize);
}

/**
 * Returns the requested page of an in-memory list. `listKey` identifies the list and all filters that were applied.
 * Throws INVALID_REQUEST if the page size or token is invalid.
 */
export function paginate<Item>(
  items: readonly Item[],
  request: PageRequest,
  listKey: string,
  limits?: PageSizeLimits,
): { readonly page: readonly Item[]; readonly nextPageToken: string } {
  const [begin = 0] = decodePageToken(request, listKey);
  const end = begin + resolvePageSize(request, limits);
  return { page: items.slice(begin, end), nextPageToken: end < items.length ? encodePageToken(listKey, end) : '' };
}

/** Creates a page token. `cursor` is any sequence of numbers from which the list method can locate the next page. */
export function encodePageToken(listKey: string, ...cursor: readonly number[]): string {
  const numbers = cursor.join('.');
  return `${numbers}.${fingerprint(`${numbers} ${listKey}`).toString(36)}`;
}

/** Returns the cursor in a page token, which is empty for the first page. Throws INVALID_REQUEST for a bad token. */
export function decodePageToken({ pageToken }: Pick<PageRequest, 'pageToken'>, listKey: string): readonly number[] {
  if (pageToken === '') return [];
  const cursor = pageToken.split('.').slice(0, -1).map(Number);
  if (encodePageToken(listKey, ...cursor) === pageToken) return cursor;
  throw invalidRequest(
    'invalid page_token: it is malformed or belongs to a different list or filter; omit it to start from the first page',
  );
}
