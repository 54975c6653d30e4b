// `peerster network check`: validates a network file.

import type { Io } from '../io.js';
import { Argument, Parser } from '../parser/declarations.js';

/** Creates the parser for `peerster network check`. */
export function createCheckParser(io: Io): Parser {
  return new Parser('check')
    .summary('validate a network file')
    .description('Validates a network file and reports every error with its line number. Does not start any nodes.')
    .addArgument(new Argument('<file>', 'network file, or - for standard input').nonEmpty())
    .addHelpText('after', '\nExit status: 0 if the file is valid, 2 if it is invalid.')
    .action(async (file: string) => (await import('./run/run-file.js')).checkNetworkFile(file, io));
}
