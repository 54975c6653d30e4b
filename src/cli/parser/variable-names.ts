// The names of the environment variables that set options.

import { ConnectionOption, type Option, type Parser } from './declarations.js';

/**
 * Returns the name of the environment variable for an option, for example `PEERSTER_ADDRESS` for a shared connection
 * option or `PEERSTER_NETWORK_UP_NODES` for a command-specific option. Returns undefined if the option has no variable.
 */
export function optionVariable(option: Option, command: Parser): string | undefined {
  const { variable } = option.rules;
  if (variable !== undefined) return variable || undefined;
  const prefix = option instanceof ConnectionOption || command.rules.sharesVariables ? 'peerster' : command.fullName;
  return `${prefix} ${option.name().replace(/^no-/, '')}`.toUpperCase().replaceAll(/[ -]/g, '_');
}
