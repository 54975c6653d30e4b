// Entry point of the client bundle, which contains only the commands that call a node. See docs/design/start-up.md.
import type { CLIENT_COMMANDS } from './help.js';
import type { Command, Io } from './io.js';
import { runCommand } from './run-command.js';

type ClientCommandName = (typeof CLIENT_COMMANDS)[number];

export const CLIENT_LOADERS: Readonly<Record<ClientCommandName, () => Promise<Command>>> = {
  client: async () => (await import('./coursework/client.js')).clientCommand,
  status: async () => (await import('./node-client/status.js')).statusCommand,
  send: async () => (await import('./node-client/send.js')).sendCommand,
  messages: async () => (await import('./node-client/messages.js')).messagesCommand,
  watch: async () => (await import('./node-client/watch.js')).watchCommand,
  peers: async () => (await import('./node-client/peers.js')).peersCommand,
  members: async () => (await import('./node-client/members.js')).membersCommand,
  join: async () => (await import('./node-client/join.js')).joinCommand,
  'force-leave': async () => (await import('./node-client/force-leave.js')).forceLeaveCommand,
  tags: async () => (await import('./node-client/tags.js')).tagsCommand,
  search: async () => (await import('./node-client/search.js')).searchCommand,
  routes: async () => (await import('./node-client/routes.js')).routesCommand,
  share: async () => (await import('./node-client/share.js')).shareCommand,
  files: async () => (await import('./node-client/files.js')).filesCommand,
  'give-up': async () => (await import('./node-client/give-up.js')).giveUpCommand,
  unshare: async () => (await import('./node-client/unshare.js')).unshareCommand,
  download: async () => (await import('./node-client/download.js')).downloadCommand,
};

/**
 * Runs a command line that starts with one of `CLIENT_COMMANDS`, and returns the exit status.
 *
 * @param argv The arguments after the program name.
 */
export function main([name, ...rest]: readonly string[], io: Io): Promise<number> {
  return runCommand(name as string, CLIENT_LOADERS[name as ClientCommandName], rest, io);
}
