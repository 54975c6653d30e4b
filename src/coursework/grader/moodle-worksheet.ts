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

/** A filled-in worksheet. */
export interface MoodleImport {
  readonly csv: string;
  /** The grades whose feedback Moodle will deliver to the right students under the ID of the export. */
  readonly feedback: ReadonlySet<Grade>;
  /** One line for each row that got no grade, and for each submission without a row. */
  readonly warnings: readonly string[];
}

/** Enters the grades into a worksheet. Rows that do not match stay unchanged, so Moodle ignores them. */
export function fillWorksheet({ header, rows }: MoodleWorksheet, { grades, grading }: ClassGrades): MoodleImport {
  const { maxPoints } = grading;
  const read = (row: Row, column: Column) => row[findColumn(header, column)] ?? '';
  const idOf = (row: Row) => /\d*$/.exec(read(row, 'identifier'))?.[0] ?? '';
  const maximumOf = (row: Row) => Number(read(row, 'maximum').replace(',', '.')) || maxPoints;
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
  const matches = rows.map(findGrades);
  const filled = rows.map((row, at) => {
    const [grade, ...others] = matches[at] as readonly Grade[];
    const total = others.length === 0 ? grade?.total : undefined;
    const label = [read(row, 'identifier'), read(row, 'name'), read(row, 'group')].filter(Boolean).join(', ');
    if (grade === undefined) warnings.push(`no submission matches the row of ${label}`);
    else if (others.length > 0) warnings.push(`${others.length + 1} submissions match the row of ${label}`);
    else if ((total ?? 0) > maximumOf(row))
      warnings.push(`Moodle will ignore the grade of ${label}, which is too high`);
    if (grade === undefined) return row;
    // Moodle ignores a row that is older than its own record.
    const dated = total === undefined ? row : row.with(findColumn(header, 'modified'), new Date().toISOString());
    return dated.with(findColumn(header, 'grade'), String(total ?? ''));
  });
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
