// The --json and --output options of the servers.

import { UsageError } from '../io.js';
import type { Parser } from '../parser/declarations.js';

/** Returns the format that --json or --output selects, if any. Either flag overrides the variable of the other. */
export function selectOutputFormat(parser: Parser): string | undefined {
  const { json, output } = parser.opts<{ json?: boolean; output?: string }>();
  if (json && parser.getOptionValueSource('output') !== 'cli') return 'json';
  if (json && parser.getOptionValueSource('json') === 'cli')
    throw new UsageError('--json cannot be combined with --output');
  return output;
}
