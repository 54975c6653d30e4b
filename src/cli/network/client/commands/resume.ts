// `peerster network resume`: resumes paused nodes.

import { createNodesHandler, NODES_ARGUMENT } from '../nodes.js';
import { clientSubcommand } from '../subcommand.js';

export const networkResumeParser = clientSubcommand({
  name: 'resume',
  summary: 'resume paused nodes',
  args: NODES_ARGUMENT,
  examples: ['resume n3'],
  run: createNodesHandler('resumeNodes', 'resumed'),
});
