// Determines the authors of the entries in the exports of learning platforms.
//
//   Moodle            Ann Lee_4711_assignsubmission_file/hw.zip    mod/assign/classes/downloader.php
//   Canvas            leeann_LATE_4711_9876_hw.zip                 lib/content_zipper.rb
//   Gradescope        submission_4711/, with submission_metadata.yml
//   GitHub            gossip-submissions/gossip-ann/               plain clones, or those of GitHub Classroom
//                     cs-gossip_submissions_DATE/cs-gossip-ann/    gh teacher download, of Classroom 50
import { basename, resolve } from 'node:path';
import { parse } from 'yaml';
import { stripArchiveExtension } from './unpack.js';

/** A student or group, as a platform identifies it. */
export interface Author {
  readonly platform: 'Moodle' | 'Canvas' | 'Gradescope' | 'GitHub';
  readonly name: string;
  /** Distinguishes authors with the same name. In Moodle, this is the ID of either a participant or a group. */
  readonly id: string;
}

/** An entry of an export. */
export interface Upload {
  readonly author: Author;
  /** The part of the entry's name that the student chose. */
  readonly fileName?: string;
  /** Whether the student entered a link or a text instead of uploading a file. */
  readonly isText?: boolean;
  /** The ID that Canvas assigned to the file. */
  readonly fileId?: string | undefined;
}

/** Matches a directory or the prefix of a file. The default group, for students without a group, has no ID. */
const MOODLE = /^(?<name>.+?(?=_\d{1,19}_)|[^_]+)(?:_(?<id>\d{1,19}))?_assignsubmission_(?<plugin>[a-z\d]+)_?/;

/** Matches a directory of repositories, and captures the assignment, with which their names start. */
const CLONES = /^(.+)(?:-submissions|_submissions_[\d_]+T[\d_]+)$/;

/** Matches the start of a date, such as `2026_11`, `20261103_` or `03_11_2026`. */
const DATE = String.raw`20[1-4]\d(?:[01]\d[0-3]\d)?_|\d\d?_\d\d?_(?:20)?\d\d(?!\d)`;
const CANVAS = createCanvasPattern(String.raw`(?!${DATE})\d+`);
const CANVAS_WITH_ANY_ID = createCanvasPattern(String.raw`\d+`);

/** Returns a pattern for the prefix that Canvas adds to an upload, given a pattern for the user ID. */
function createCanvasPattern(id: string): RegExp {
  // An anonymous ID, or a name and a user ID. Canvas removes the underscores around numbers within a name.
  const author = String.raw`(?:LATE_)?(?<anonymous>anon_[a-z\d]{5})|(?<name>(?:(?!_\d+_(?!LATE_)).)*?)_(?:LATE_)?(?<id>${id})`;
  return new RegExp(String.raw`^(?:${author})_(?:(?<fileId>\d+)_(?=.)|(?=(?:link|text)\.html$))`, 'i');
}

/**
 * Parses the name of an entry of a Moodle or Canvas export. Returns undefined for other names.
 *
 * @param isCanvas Whether the entry's siblings are from Canvas. If so, a number such as 2031 is an ID and not a year.
 */
export function parseUploadName(entry: string, isCanvas = false): Upload | undefined {
  const match = MOODLE.exec(entry) ?? (isCanvas ? CANVAS_WITH_ANY_ID : CANVAS).exec(entry);
  if (match === null) return undefined;
  const { anonymous, name = '', id = '', plugin, fileId } = match.groups ?? {};
  const fileName = entry.slice(match[0].length);
  if (plugin !== undefined) return { author: { platform: 'Moodle', name, id }, fileName, isText: plugin !== 'file' };
  const author = { platform: 'Canvas', name: anonymous ?? (name || id), id } as const;
  return { author, fileName, fileId, isText: /^(link|text)\.html$/.test(fileName) };
}

/** Returns a key that all uploads of one author share. An entry without an author is its own key. */
export function getAuthorKey(entry: string, upload = parseUploadName(entry)): string {
  return upload === undefined ? entry : `${upload.author.name}/${upload.author.id}`;
}

/**
 * Returns the uploads among the entries of a directory, by name.
 *
 * @param submitters The result of `parseGradescopeMetadata`, if the directory has that file.
 */
export function identifyUploads(
  directory: string,
  entries: readonly string[],
  submitters: ReadonlyMap<string, string>,
): ReadonlyMap<string, Upload> {
  const assignment = CLONES.exec(stripArchiveExtension(basename(resolve(directory))))?.[1];
  const prefix = assignment && `${assignment}-`;
  const isCanvas = 2 * entries.filter((entry) => CANVAS.test(entry)).length > entries.length;
  const identify = (entry: string): Upload | undefined => {
    const stem = stripArchiveExtension(entry);
    const name = submitters.get(stem);
    if (name !== undefined) return { author: { platform: 'Gradescope', name, id: stem.replace('submission_', '') } };
    if (prefix === undefined || !stem.startsWith(prefix) || stem === prefix) return parseUploadName(entry, isCanvas);
    return { author: { platform: 'GitHub', name: stem.slice(prefix.length), id: '' } };
  };
  const uploads = entries.flatMap((entry) => {
    const upload = identify(entry);
    return upload === undefined ? [] : { entry, ...upload };
  });
  const authors = [...Map.groupBy(uploads, (each) => getAuthorKey(each.entry, each)).values()];
  const genuine = authors.filter((own) => !imitatesCanvas(own, authors.length === 1));
  return new Map(genuine.flat().map((each) => [each.entry, each]));
}

/**
 * Returns whether entries that seem to come from one author in Canvas are probably different students. For example,
 * `hw_1_2_ann` and `hw_1_2_bob` repeat a file ID, and `hw_1_310001_ann` and its siblings would make one author the
 * whole class. The files of the group `team_1` also repeat a number, but their file ID follows that number.
 */
function imitatesCanvas(uploads: readonly Upload[], isOnlyAuthor: boolean): boolean {
  const files = uploads.filter(({ fileId }) => fileId !== undefined);
  if (isOnlyAuthor && files.length > 2) return true;
  const named = files.filter(({ fileName = '' }) => isOnlyAuthor || !/^\d+_/.test(fileName));
  return [...Map.groupBy(named, ({ fileId }) => fileId).values()].some(
    (same) => new Set(same.map(({ fileName = '' }) => stripArchiveExtension(fileName))).size > 1,
  );
}

export const GRADESCOPE_FILE = 'submission_metadata.yml';

type GradescopeMetadata = Record<string, { readonly ':submitters'?: readonly Record<string, string>[] } | null>;

/**
 * Returns the comma-separated names of the submitters for each directory of a Gradescope export. Only the submitters
 * are parsed, because the output of an autograder is not always valid YAML.
 */
export function parseGradescopeMetadata(text: string): ReadonlyMap<string, string> {
  let isWanted = true;
  const lines = text.split('\n').filter((line) => {
    if (/^\S+:\s*$|^ {2}:\w+:/.test(line)) isWanted = !line.startsWith(' ') || line.startsWith('  :submitters:');
    return isWanted && !/^(---|\.\.\.)\s*$/.test(line);
  });
  const metadata = parse(lines.join('\n'), { schema: 'failsafe', logLevel: 'error' }) as GradescopeMetadata | null;
  return new Map(
    Object.entries(metadata ?? {}).flatMap(([directory, entry]) => {
      const names = (entry?.[':submitters'] || []).flatMap((each) => each[':name'] || each[':email'] || []);
      return names.length === 0 ? [] : [[directory, names.join(', ')]];
    }),
  );
}
