// The user's saved strategies. Each draft has a number and its own key in local storage, so tabs that edit different
// drafts never write to the same key.
//
// An edit of a shared strategy, or of code that another tab has since changed, starts a new draft. A menu above the
// editor switches between drafts.

import { listStoredKeys, readStored, removeStored, writeStored } from '../ui/browser.js';

export const FIRST_DRAFT = 1;

const KEY_PREFIX = 'peerster.strategy';
const LAST_EDITED_KEY = 'peerster.lastEditedDraft';

function keyOf(draft: number): string {
  return draft === FIRST_DRAFT ? KEY_PREFIX : `${KEY_PREFIX}.${draft}`;
}

/** Returns the code of a draft, or undefined if the draft does not exist or is blank. */
export function readDraft(draft: number): string | undefined {
  const source = readStored(keyOf(draft));
  return typeof source === 'string' && source.trim() !== '' ? source : undefined;
}

/** Returns the numbers of the drafts that contain code, in ascending order. */
export function listDrafts(): readonly number[] {
  return listStoredKeys(KEY_PREFIX)
    .map((key) => (key === KEY_PREFIX ? FIRST_DRAFT : Number(key.slice(KEY_PREFIX.length + 1))))
    .filter((draft) => readDraft(draft) !== undefined)
    .sort((a, b) => a - b);
}

/** Returns the number of the draft that was edited last or, if that draft is gone, of the first draft. */
export function findDefaultDraft(): number {
  const drafts = listDrafts();
  return drafts.find((draft) => draft === readStored(LAST_EDITED_KEY)) ?? drafts[0] ?? FIRST_DRAFT;
}

/**
 * Saves an edit that changed the code from `before` to `after`, and returns the number of the draft that stores it.
 *
 * An edit replaces only the code that it was made to. If `draft` contains other code, for example because another tab
 * has changed it, or if the code has no draft because it came from a link, the edit starts a new draft.
 */
export function saveEdit(draft: number | undefined, before: string, after: string): number {
  const target =
    draft !== undefined && (readDraft(draft) ?? before) === before ? draft : (listDrafts().at(-1) ?? 0) + 1;
  writeStored(keyOf(target), after);
  writeStored(LAST_EDITED_KEY, target);
  return target;
}

export function deleteDraft(draft: number): void {
  removeStored(keyOf(draft));
}
