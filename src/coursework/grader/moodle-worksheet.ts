// Fills in the grading worksheet that the instructor has downloaded from Moodle.
//
// The export alone is not enough. In `Team A_7_assignsubmission_file`, 7 is the ID of a group, but Moodle would give a
// grade for "Participant 7" to an unrelated student. A row therefore gets a grade only if the name matches too.
import { parse } from 'csv-parse/sync';
import { stringify } from 'csv-stringify/sync';
import type { ClassGrades, Grade } from './grade-class.js';
import type { Author } from './platforms.js';

// cspell:disable
/** The headings of the columns in English, French, German, Italian and Spanish. Moodle requires the exact spelling. */
const HEADINGS = {
  identifier: ['Identifier', 'Identifiant', 'ID', 'Identificativo', 'Identificador'],
  name: ['Full name', 'Nom complet', 'Vollständiger Name', 'Nome', 'Nombre completo'],
  group: ['Group', 'Groupe', 'Gruppe', 'Gruppo', 'Grupo'],
  grade: ['Grade', 'Note', 'Bewertung', 'Valutazione', 'Calificación'],
  maximum: ['Maximum grade', 'Note maximale', 'Bestwertung', 'Valutazione massima', 'Calificación máxima'],
  changeable: [
    'Grade can be changed',
    'La note peut être modifiée',
    'Bewertung kann geändert werden',
    'La valutazione può essere cambiata',
    'La calificación puede ser cambiada',
  ],
  modified: [
    'Last modified (grade)',
    'Dernière modification (note)',
    'Zuletzt geändert (Bewertung)',
    'Ultima modifica (valutazione)',
    'Última modificación (calificación)',
  ],
} as const;
// cspell:enable
const REQUIRED_COLUMNS = ['identifier', 'grade', 'modified'] as const;

type Column = keyof typeof HEADINGS;
type Row = readonly string[];

export interface MoodleWorksheet {
  readonly header: Row;
  readonly rows: readonly Row[];
}

/**
 * Parses a worksheet, which a spreadsheet may have saved with another separator or below a title.
 *
 * @throws Error if the text is not a grading worksheet.
 */
export function parseWorksheet(text: string): MoodleWorksheet {
  const known = Object.values(HEADINGS).flat();
  const toHeader = (row: Row) =>
    row.map((cell) => known.find((each) => each.toLowerCase() === cell.normalize().trim().toLowerCase()) ?? cell);
  const lines = text.split(/\r\n|\r|\n/);
  for (const [at, line] of lines.slice(0, MAX_TITLE_LINES + 1).entries())
    for (const delimiter of [',', ';', '\t', '|']) {
      const header = toHeader(line.replaceAll('"', '').split(delimiter));
      if (REQUIRED_COLUMNS.some((column) => findColumn(header, column) < 0)) continue;
      const options = { delimiter, from_line: at + 1, relax_column_count_less: true, trim: true };
      const [first = [], ...rows] = parse(lines.join('\n'), { ...options, skip_records_with_empty_values: true });
      return { header: toHeader(first), rows: rows.map((row) => first.map((_, column) => row[column] ?? '')) };
    }
  const headings = REQUIRED_COLUMNS.map((column) => `"${HEADINGS[column][0]}"`).join(', ');
  throw new Error(`cannot find the columns ${headings}; set Moodle's language to English, and download it again`);
}

/** Maximum number of lines above the header. */
const MAX_TITLE_LINES = 20;

function findColumn(header: Row, column: Column): number {
  return header.findIndex((cell) => (HEADINGS[column] as readonly string[]).includes(cell));
}

/** Removes what Moodle removes or replaces when it turns a name into a file name, and typographic apostrophes. */
function simplify(name: string): string {
  return name.normalize().replaceAll(/&?amp;?|[\s\p{Cc}_&<>"`|'’:\\/]/gu, '');
}

/**
 * Returns the items of the assignment's scale, from lowest to highest, or undefined if the assignment has points. An
 * assignment with the grade type "None" has an empty scale.
 */
function readScale({ header, rows: [row = []] }: MoodleWorksheet): readonly string[] | undefined {
  // The column after the grade has the maximum, or one line for each item of the scale. With "None", Moodle omits that
  // column, and older versions write a maximum of 0.
  const maximum = row[findColumn(header, 'maximum')];
  if (maximum !== undefined) return parseNumber(maximum) === 0 ? [] : undefined;
  const items = row[findColumn(header, 'grade') + 1]?.split('\n').map((item) => item.trim()) ?? [];
  if (items.length > 1) return items;
  return findColumn(header, 'changeable') < 0 ? undefined : [];
}

function parseNumber(cell: string): number {
  return Number(cell.replace(',', '.') || Number.NaN);
}

/** A filled-in worksheet. */
export interface MoodleImport {
  readonly csv: string;
  /** The grades whose feedback Moodle will deliver to the right students under the ID of the export. */
  readonly feedback: ReadonlySet<Grade>;
  /** Lines that name the rows whose grades will not reach Moodle, and the submissions without a row. */
  readonly warnings: readonly string[];
}

/** Enters the grades into a worksheet. Rows that do not match stay unchanged, so Moodle ignores them. */
export function fillWorksheet(worksheet: MoodleWorksheet, { grades, grading }: ClassGrades): MoodleImport {
  const { header, rows } = worksheet;
  const { maxPoints } = grading;
  const read = (row: Row, column: Column) => row[findColumn(header, column)] ?? '';
  const idOf = (row: Row) => /\d*$/.exec(read(row, 'identifier'))?.[0] ?? '';
  const maximumOf = (row: Row) => parseNumber(read(row, 'maximum')) || maxPoints;
  const groups = Map.groupBy(new Set(rows.map((row) => read(row, 'group'))), simplify);
  const byAuthor = Map.groupBy(
    grades,
    ({ result: { author } }) => author?.platform === 'Moodle' && simplify(author.name),
  );
  const findGrades = (row: Row): readonly Grade[] => {
    const [id, group] = [idOf(row), simplify(read(row, 'group'))];
    // With blind marking, the export has the word "Participant" instead of a name. Before version 4.1, Moodle exports a
    // group's files once for each member, with the group's name as a prefix.
    const names = [read(row, 'name'), read(row, 'identifier').replace(/\d*$/, '')];
    const own = names.flatMap((name) => byAuthor.get(simplify(group ? `${group}-${name}` : name)) ?? []);
    const shared = group !== '' && groups.get(group)?.length === 1 ? (byAuthor.get(group) ?? []) : [];
    return [...new Set([...own.filter(({ result }) => result.author?.id === id), ...shared])];
  };

  const warnings = [...new Set(rows.map(maximumOf))].flatMap((maximum) =>
    maximum === maxPoints
      ? []
      : `the maximum grade is ${maximum} in Moodle, but ${maxPoints} here; points are not scaled`,
  );
  // On a scale from 1 to 6, Moodle would import 6 of 100 points as the best grade.
  const scale = readScale(worksheet);
  const acceptsPoints = scale === undefined || parseNumber(scale.at(-1) ?? '') === maxPoints;
  if (!acceptsPoints) {
    const type = scale.length === 0 ? 'no grade' : `a scale (${scale.join(', ')})`;
    warnings.push(
      `no grades were entered, because the assignment has ${type} in Moodle; enter them manually, or set its grade type to "Point" and download the worksheet again`,
    );
  }
  const zeros: string[] = [];
  const matches = rows.map(findGrades);
  const filled = rows.map((row, at) => {
    const [grade, ...others] = matches[at] as readonly Grade[];
    const total = others.length === 0 ? grade?.total : undefined;
    const label = [read(row, 'identifier'), read(row, 'name'), read(row, 'group')].filter(Boolean).join(', ');
    if (grade === undefined) warnings.push(`no submission matches the row of ${label}`);
    else if (others.length > 0) warnings.push(`${others.length + 1} submissions match the row of ${label}`);
    if (grade === undefined || !acceptsPoints) return row;
    const withGrade = (cell: string) => row.with(findColumn(header, 'grade'), cell);
    if (total === undefined) return withGrade('');
    const cell = scale === undefined ? String(total) : scale.find((item) => parseNumber(item) === total);
    const ignore = (reason: string) => warnings.push(`Moodle will ignore the grade of ${label}, which is ${reason}`);
    if (cell === undefined) ignore(`not on the scale (${total})`);
    else if (total > maximumOf(row)) ignore('too high');
    // "No" starts with the same letter in all supported languages.
    else if (read(row, 'changeable').startsWith('N')) ignore('locked or overridden');
    else if (total === 0 && scale === undefined) zeros.push(label);
    // Moodle ignores a row that is older than its own record.
    return withGrade(cell ?? '').with(findColumn(header, 'modified'), new Date().toISOString());
  });
  if (zeros.length > 0)
    warnings.push(
      `Moodle 5.3 may skip a grade of 0 and keep an earlier grade; after the upload, check ${zeros.join('; ')}`,
    );
  const matched = new Set(matches.flat());
  for (const { result } of grades.filter((each) => !matched.has(each)))
    warnings.push(`no row matches the submission of ${result.submission}`);

  // Some versions of Moodle read a group's ID in a feedback file as the ID of a participant.
  const byId = new Map(rows.map((row, at) => [idOf(row), matches[at]]));
  const feedback = new Set(matches.flatMap((each) => (each.length === 1 ? each : [])));
  for (const grade of feedback) {
    const { id } = grade.result.author as Author;
    if (id !== '' && byId.get(id)?.includes(grade) !== false) continue;
    feedback.delete(grade);
    warnings.push(`return the feedback of ${grade.result.submission} manually, because Moodle may misdirect it`);
  }
  // Students write the cells up to the date, which must not become formulas. Moodle imports the later cells as feedback.
  const protect = (cell: string, at: number) =>
    at < findColumn(header, 'modified') && /^[=+\-@]./s.test(cell) ? `'${cell}` : cell;
  return { csv: stringify([header, ...filled.map((row) => row.map(protect))], { bom: true }), feedback, warnings };
}
