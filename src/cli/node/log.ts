// `peerster log`: checks, exports, compacts, backs up and restores the log of a node.
import { randomInt } from 'node:crypto';
import { closeSync, existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Command as Parser } from 'commander';
import { toMessage } from '../../api/messages/log-messages.js';
import { formatBytes, formatCount, formatNumber } from '../../core/format.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { isBackup, restoreBackup, verifyBackup, writeBackup } from '../../node/storage/log/backup.js';
import { compactLog } from '../../node/storage/log/compact-log.js';
import { DirectoryDisk, logDirectory, openLogDirectory } from '../../node/storage/log/directory-disk.js';
import type { LogDisk } from '../../node/storage/log/log-disk.js';
import {
  type LogContents,
  type LogReader,
  readLog,
  readOrSalvage,
  salvageLog,
} from '../../node/storage/log/read-log.js';
import type { StoredMessage } from '../../node/storage/log/records.js';
import { listSegments, segmentName } from '../../node/storage/log/segment.js';
import { openLocked } from '../../node/storage/open-locked.js';
import { commanderCommand } from '../commander-command.js';
import type { Io } from '../io.js';
import { formatMessageJson } from '../node-client/messages.js';
import { formatTable } from '../output/table.js';
import { parseRetention } from './flags.js';

interface Subcommand {
  readonly name: string;
  readonly about: string;
  /** The data directory of the node, unless they say otherwise. */
  readonly directories?: readonly (readonly [form: string, about: string])[];
  readonly options: readonly (readonly [form: string, about: string])[];
  readonly examples: readonly string[];
  readonly run: (directory: string, flags: object, io: Io, other: string) => Promise<void>;
}

const DATA_DIRECTORY = ['<dir>', 'the data directory of the node'] as const;

const CHECK: Subcommand = {
  name: 'check',
  about: 'Reads the whole log of a node, or of a backup, and shows what it holds. The node may be running.',
  options: [],
  examples: ['peerster log check /var/lib/peerster/alice'],
  run: checkLog,
};

const EXPORT: Subcommand = {
  name: 'export',
  about:
    'Prints the messages of a log, oldest first, a line of JSON each, as peerster messages --json does. The node may be running.',
  options: [
    ['--metadata', 'print instead what the log holds beside messages: peers, answered requests and so on'],
    ['--skip-damaged', 'leave out what is damaged, and print all else'],
  ],
  examples: ['peerster log export data > messages.jsonl', 'peerster log export data | jq -r .text'],
  run: exportLog,
};

const COMPACT: Subcommand = {
  name: 'compact',
  about:
    'Writes the log of a node anew, without what is outdated. The node must not be running. The old log goes when the new one is complete.',
  options: [
    ['--retention-size <size>', 'remove the oldest messages until the log is no larger, as 500MB or 10GiB'],
    ['--retention-age <duration>', 'remove messages that are older, as 12h or 30d'],
    ['--skip-damaged', 'leave out what is damaged, and keep all else'],
  ],
  examples: [
    'peerster log compact data',
    'peerster log compact data --retention-age 30d',
    'peerster log compact data --skip-damaged',
  ],
  run: compact,
};

const BACKUP: Subcommand = {
  name: 'backup',
  about:
    'Copies the log of a node, and its keys, to a new directory, with checksums that "sha256sum --check SHA256SUMS" verifies there. The node may be running.',
  directories: [DATA_DIRECTORY, ['<backup>', 'the new directory']],
  options: [],
  examples: ['peerster log backup data backups/monday', 'peerster log check backups/monday'],
  run: backUp,
};

const RESTORE: Subcommand = {
  name: 'restore',
  about: 'Verifies a backup and puts its log and keys into a data directory. The node must not be running.',
  directories: [['<backup>', 'what peerster log backup has made'], DATA_DIRECTORY],
  options: [['--replace', 'remove the log that the directory has, and replace its keys']],
  examples: ['peerster log restore backups/monday data', 'peerster log restore backups/monday data --replace'],
  run: restore,
};

/** `peerster log check|export|compact|backup|restore`. */
export const logCommand = commanderCommand((io) =>
  new Parser('peerster log')
    .description(
      'Checks, prints, shortens and backs up the log that a node keeps in its data directory (peerster node -data).',
    )
    .addCommand(subcommandParser(CHECK, io))
    .addCommand(subcommandParser(EXPORT, io))
    .addCommand(subcommandParser(COMPACT, io))
    .addCommand(subcommandParser(BACKUP, io))
    .addCommand(subcommandParser(RESTORE, io)),
);

function subcommandParser(
  { name, about, directories = [DATA_DIRECTORY], options, examples, run }: Subcommand,
  io: Io,
): Parser {
  const parser = new Parser(name).description(about);
  for (const [form, description] of directories) parser.argument(form, description);
  for (const [form, description] of options) parser.option(form, description);
  parser.addHelpText('after', `\nExamples:\n${examples.map((example) => `  ${example}`).join('\n')}`);
  return parser.action((directory: string) => run(directory, parser.opts(), io, parser.args[1] ?? ''));
}

const NO_READER: LogReader = { onStart() {}, onMessage() {} };

/** Prints what a log holds. Throws an Error of one line for one that is damaged or in doubt. */
async function checkLog(directory: string, _flags: object, io: Io): Promise<void> {
  if (isBackup(directory))
    io.out(
      `The backup is as it was written: ${formatCount(verifyBackup(directory).length, 'file')} with the right checksum.\n`,
    );
  const disk = findLog(directory);
  const contents = readOrExplain(disk, io);
  io.out(formatSegments(contents));
  const { segments, state, cutBytes, doubt } = contents;
  if (doubt !== undefined && !isBackup(directory))
    throw new Error(`${doubt}; readers may get some messages twice once the node has started`);
  const messages = formatCount(state.position - (segments[0]?.position ?? 0), 'message');
  const rest =
    cutBytes === 0
      ? ''
      : `; ${formatNumber(cutBytes)} bytes at its end are not complete, and were never reported as saved`;
  io.out(`The log is whole: ${messages} of ${formatCount(state.nextIds.size, 'origin')}${rest}.\n`);
}

/** Shows also what is readable of a damaged log, before it throws. */
function readOrExplain(disk: LogDisk, io: Io): LogContents {
  try {
    return readLog(disk, NO_READER);
  } catch (error) {
    if (error instanceof PeersterError) io.err(describeReadable(disk));
    throw error;
  }
}

function describeReadable(disk: LogDisk): string {
  let messages = 0;
  const damages: string[] = [];
  const reader: LogReader = {
    onStart() {},
    onMessage: (_, position) => void (messages += position === undefined ? 0 : 1),
  };
  const steps = salvageLog(disk, reader, (damage) => damages.push(damage));
  while (steps.next().done !== true);
  return `${damages.map((damage) => `${damage}\n`).join('')}${formatNumber(messages)} messages are readable\n`;
}

function formatSegments({ segments, state }: LogContents): string {
  const rows = segments.map(({ number, position, bytes, at }, index) => {
    const end = segments[index + 1]?.position ?? state.position;
    const messages = end === position ? '-' : `${formatNumber(position + 1)} to ${formatNumber(end)}`;
    return [segmentName(number), messages, formatBytes(bytes), new Date(at).toISOString()];
  });
  return formatTable(['SEGMENT', 'MESSAGES', 'SIZE', 'BEGUN'], rows);
}

interface CompactFlags {
  readonly retentionSize?: string;
  readonly retentionAge?: string;
  readonly skipDamaged?: boolean;
}

/** Writes the log of a data directory anew. Throws an Error of one line. */
async function compact(
  directory: string,
  { retentionSize, retentionAge, skipDamaged }: CompactFlags,
  io: Io,
): Promise<void> {
  const retention = parseRetention('--', retentionSize, retentionAge);
  findLog(directory);
  await whileLocked(directory, async () => {
    const before = sizeOf(directory);
    const onDamage = skipDamaged === true ? (damage: string) => io.err(`peerster log: ${damage}\n`) : undefined;
    await compactLog(directory, { retention, onDamage, now: Date.now, random: () => randomInt(2 ** 32) }).catch(
      explainUnwritten,
    );
    io.out(`${formatBytes(before)} before, ${formatBytes(sizeOf(directory))} now\n`);
  });
}

/** Keeps nodes out of a data directory meanwhile. Throws an Error of one line where one is running. */
async function whileLocked(directory: string, act: () => Promise<void>): Promise<void> {
  const lock = await openLocked(join(directory, 'chunks'));
  if (lock === undefined) throw new Error(`a node is running with ${directory}: end it first`);
  try {
    await act();
  } finally {
    closeSync(lock);
  }
}

/** `error`: of a compaction. It has a cause where the new log could not be written. */
function explainUnwritten(error: Error): never {
  if (!(error.cause instanceof Error)) throw error;
  throw new Error(`the new log cannot be written beside the old one, which stays as it was: ${error.cause.message}`);
}

function sizeOf(dataDirectory: string): number {
  const directory = logDirectory(dataDirectory);
  return readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
}

/** Makes a backup of a data directory. Throws an Error of one line. */
async function backUp(directory: string, _flags: object, io: Io, backup: string): Promise<void> {
  findLog(directory);
  if (existsSync(backup)) throw new Error(`${backup} is there already: name a new directory`);
  writeBackup(directory, backup);
  try {
    await checkLog(backup, {}, io);
  } catch (error) {
    rmSync(backup, { recursive: true }); // of a damaged log
    throw error;
  }
}

/** Puts a backup into a data directory. Throws an Error of one line. */
async function restore(
  backup: string,
  { replace = false }: { readonly replace?: boolean },
  io: Io,
  directory: string,
): Promise<void> {
  if (!isBackup(backup)) throw new Error(`${backup} is no backup that peerster log backup has made to its end`);
  if (isBackup(directory)) throw new Error(`${directory} is a backup: name the data directory of the node`);
  ensureDirectory(directory);
  await whileLocked(directory, async () => {
    if (listSegments(openLogDirectory(directory)).length > 0 && !replace)
      throw new Error(`${directory} has a log: name a new directory, or give --replace to lose that log`);
    await restoreBackup(backup, directory, replace);
  });
  io.out(
    `${directory} has the log of ${backup}. Start the node with peers: they send what came later, its own messages included.\n`,
  );
}

interface ExportFlags {
  readonly metadata?: boolean;
  readonly skipDamaged?: boolean;
}

/** Prints the messages of a log, or its metadata records. Throws an Error of one line. */
async function exportLog(
  directory: string,
  { metadata = false, skipDamaged = false }: ExportFlags,
  io: Io,
): Promise<void> {
  const lines: string[] = [];
  const reader: LogReader = {
    onStart() {},
    onMessage: (record, position) =>
      void (!metadata && position !== undefined && lines.push(formatStored(record.read(), position))),
  };
  const steps = readOrSalvage(
    findLog(directory),
    reader,
    skipDamaged ? (damage) => io.err(`peerster log: ${damage}\n`) : undefined,
  );
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) io.out(lines.splice(0).join(''));
  if (metadata) for (const [key, value] of step.value.state.facts) io.out(`${JSON.stringify({ key, value })}\n`);
}

function formatStored(stored: StoredMessage, position: number): string {
  const message = toMessage({ ...stored, receivedFrom: undefined }, position, (at) => at, '');
  return formatMessageJson({ ...message, receivedFrom: stored.receivedFrom ?? '' });
}

/** The log of a data directory, to be read only: a node may be writing it. Throws an Error of one line where there is none. */
function findLog(dataDirectory: string): LogDisk {
  const disk = new DirectoryDisk(logDirectory(dataDirectory), { isReadOnly: true });
  if (listSegments(disk).length > 0) return disk;
  if (existsSync(logDirectory(dataDirectory, 'written'))) {
    const isRestored = existsSync(logDirectory(dataDirectory)); // into a directory that had no log: what is written is not whole
    const advice = isRestored ? 'restore the backup again' : 'start its node, which ends it, and try again';
    throw new Error(`the log of ${dataDirectory} was being replaced when that process was killed: ${advice}`);
  }
  throw new Error(`${dataDirectory} has no log: give the directory that a node has as -data`);
}
