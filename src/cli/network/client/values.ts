// Parses and formats the values that several subcommands use.

import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import type { Duration } from '../../../gen/google/protobuf/duration.js';
import { formatNumber } from '../../../text/format.js';

export function formatMs(time: Duration | undefined): string {
  return time === undefined ? '-' : `${formatNumber(fromDuration(time))} ms`;
}

export const isRumorId = (word: string): boolean => /^[1-9]\d*$/.test(word) && Number(word) < 2 ** 32;

export function splitNames(text: string): string[] {
  return text.split(',').map((name) => name.trim());
}
