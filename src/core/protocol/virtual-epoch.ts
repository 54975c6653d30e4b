/**
 * Start time of every emulated network (2000-01-01), in Unix milliseconds. A fixed epoch makes timestamps reproducible.
 */
export const VIRTUAL_EPOCH_MS = 946_684_800_000;
