import type { Measurement } from '../harness/measurement.js';
import { batch } from './batch.js';
import { emulated } from './emulated.js';
import { files } from './files.js';
import { gossip } from './gossip.js';
import { inSync } from './in-sync.js';
import { latency } from './latency.js';
import { links } from './links.js';
import { log } from './log.js';
import { memory } from './memory.js';
import { million } from './million.js';
import { minute } from './minute.js';
import { page, pageMemory } from './page.js';
import { persistence } from './persistence.js';
import { send } from './send.js';
import { stalled } from './stalled.js';
import { start } from './start.js';
import { sweep } from './sweep.js';
import { tls } from './tls.js';
import { watch } from './watch.js';
import { web } from './web.js';

export const MEASUREMENTS: readonly Measurement[] = [
  gossip,
  latency,
  inSync,
  send,
  batch,
  persistence,
  web,
  tls,
  watch,
  files,
  stalled,
  log,
  memory,
  start,
  emulated,
  million,
  minute,
  sweep,
  links,
  page,
  pageMemory,
];
