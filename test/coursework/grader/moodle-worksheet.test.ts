// Tests that a Moodle worksheet gives each grade to the students who submitted the work, and reports all other rows.
// cspell:ignore Identifiant Groupe Dernière complet maximale

import { parse } from 'csv-parse/sync';
import { expect, test } from 'vitest';
import { type Grade, gradeClass } from '../../../src/coursework/grader/grade-class.js';
import { generateReports } from '../../../src/coursework/grader/grade-reports.js';
import { fillWorksheet, parseWorksheet } from '../../../src/coursework/grader/moodle-worksheet.js';
import { grading, submission } from './submissions.js';

const GRADING = grading('networks: []\nrequirements: { G5: 10 }\n');
const INDIVIDUAL = 'Identifier,"Full name",Grade,"Maximum Grade","Last modified (grade)"\n';
const TEAMS = 'Identifier,"Full name",Group,Grade,"Last modified (grade)"\n';

/** Fills in a worksheet. Each submission consists of the name and the ID in the export, and the total. */
function fill(text: string, ...submissions: [string, string, number | undefined][]) {
  const grades = submissions.map(([name, id, total]) => ({
    ...(gradeClass(GRADING, [submission(name, { author: { platform: 'Moodle', name, id } })]).grades[0] as Grade),
    total,
  }));
  const graded = { grading: GRADING, grades };
  const moodle = fillWorksheet(parseWorksheet(text), graded);
  const rows = parse<Record<string, string>>(moodle.csv, { columns: true, bom: true });
  const feedback = [...generateReports({ ...graded, moodle })].flatMap(
    ({ path }) => /feedback\/(.*)_assign/.exec(path)?.[1] ?? [],
  );
  return { rows, totals: rows.map((row) => row['Grade'] ?? row['Note']), warnings: moodle.warnings, feedback };
}

test('a row gets a grade only if its ID and its name match a submission', () => {
  const sheet = `${INDIVIDUAL}Participant 1,Zoë O'Neil,,10.00,-\nParticipant 7,Bob,3.00,10.00,-\nParticipant 3,Eve,9,10.00,-\n`;
  expect(
    fill(sheet, ['Zoë ONeil'.normalize('NFD'), '1', 7.5], ['Team A', '7', 10], ['Eve', '3', undefined]),
  ).toMatchObject({
    totals: ['7.5', '3.00', ''],
    warnings: ['no submission matches the row of Participant 7, Bob', 'no row matches the submission of Team A'],
    feedback: ['Zoë-ONeil_1', 'Eve_3'],
  });
});

test("every member gets the group's grade, even if another participant has the group's ID", () => {
  const sheet = `${TEAMS}Participant 7,Ann,B_2,,-\nParticipant 2,Bob,R&D,,-\nParticipant 3,Eve,R&D,,-\nParticipant 4,Fay,Default group,,-\n`;
  expect(fill(sheet, ['Ramp;D', '7', 1], ['B 2', '8', 2], ['Default group', '', 3])).toMatchObject({
    totals: ['2', '1', '1', '3'],
    feedback: ['B-2_8'],
    warnings: [
      expect.stringContaining('feedback of Ramp;D manually'),
      expect.stringContaining('Default group manually'),
    ],
  });
});

test.each([
  ['an older export of a group', `${TEAMS}Participant 5,Ann,Red,,-\n`, 'Red-Ann'],
  ['blind marking', 'Identifier,Status,Grade,Last modified (grade)\nParticipant 5,Submitted,,-\n', 'Participant'],
  [
    'French',
    'Identifiant,Nom complet,Note,Note maximale,Dernière modification (note)\nParticipant5,Ann,,"10,00",-',
    'Ann',
  ],
  [
    'a title and semicolons',
    'Homework;;\r\n;;\r\nGRADE;full name;last modified (grade);identifier\r\n;Lee, Ann;-;Participant 5\r\n;;;\r\n',
    'Lee, Ann',
  ],
])('a worksheet with %s is filled in', (_, sheet, name) => {
  expect(fill(sheet, [name, '5', 4])).toMatchObject({ totals: ['4'], warnings: [] });
});

test('a row gets no grade if several submissions or groups match it', () => {
  expect(fill(`${INDIVIDUAL}Participant 1,Ann,,10,-`, ['Ann', '1', 4], ['Ann', '1', 5])).toMatchObject({
    totals: [''],
    warnings: ['2 submissions match the row of Participant 1, Ann'],
    feedback: [],
  });
  expect(fill(`${TEAMS}Participant 1,Ann,A_B,,-\nParticipant 2,Bob,A B,,-`, ['A B', '9', 4]).totals).toEqual(['', '']);
});

test('another maximum in Moodle is reported', () => {
  expect(fill(`${INDIVIDUAL}Participant 1,Ann,,6.00,-`, ['Ann', '1', 7]).warnings).toEqual([
    expect.stringContaining('is 6 in Moodle, but 10 here'),
    expect.stringContaining('will ignore the grade of Participant 1, Ann'),
  ]);
});

test("the instructor's comments stay unchanged, and a student's text does not become a formula", () => {
  const sheet =
    'Identifier,Grade,Online text,Last modified (grade),Feedback comments\nParticipant 1,,=1+1,-,"- a\n- b"';
  expect(fill(sheet, ['Participant', '1', 7]).rows).toMatchObject([
    {
      'Online text': "'=1+1",
      'Feedback comments': '- a\n- b',
      'Last modified (grade)': expect.stringMatching(/^20.*Z$/),
    },
  ]);
});

test('another table is refused', () => {
  expect(() => parseWorksheet('student,total\nAnn,5\n')).toThrow('cannot find the columns "Identifier", "Grade"');
});

test('a participant with several programs gets a remark, and no worksheet is written unless one is given', () => {
  const author = { platform: 'Moodle', name: 'Bob', id: '13' } as const;
  const reports = [
    ...generateReports(
      gradeClass(
        GRADING,
        ['Bob/a', 'Bob/b'].map((name) => submission(name, { author })),
      ),
    ),
  ];
  for (const { text } of reports.filter(({ path }) => ['grades.csv', 'index.html'].includes(path)))
    expect(text?.match(/Bob submitted 2 programs; choose one and enter its grade manually/g)).toHaveLength(2);
  expect(reports.filter(({ path }) => path.startsWith('moodle/'))).toEqual([]);
});

const FULL = (type: string) => `Identifier,"Full name",Grade,${type}"Grade can be changed","Last modified (grade)"\n`;

test('the warnings name the rows with a zero or a locked grade, which Moodle may not import', () => {
  const rows = 'Participant 1,Ann,8,10,Yes,-\nParticipant 2,Bob,,10,No,-\nParticipant 3,Eve,,10,Yes,-\n';
  expect(fill(FULL('Maximum grade,') + rows, ['Ann', '1', 0], ['Bob', '2', 5], ['Eve', '3', 0])).toMatchObject({
    totals: ['0', '5', '0'],
    warnings: [
      'Moodle will ignore the grade of Participant 2, Bob, which is locked or overridden',
      expect.stringMatching(/^Moodle 5\.3 may skip a grade of 0 .* Participant 1, Ann; Participant 3, Eve$/),
    ],
  });
});

test.each([
  ['Scale,', '"Fail\n Pass",', 'a scale (Fail, Pass)'],
  ['Scale,', '"4\r\n5\r\n6",', 'a scale (4, 5, 6)'],
  ['', '', 'no grade'],
  ['Maximum grade,', '0.00,', 'no grade'],
])('an assignment with the column %j and the value %j gets feedback, but no points', (heading, cell, type) => {
  expect(fill(`${FULL(heading)}Participant 1,Ann,,${cell}Yes,-\n`, ['Ann', '1', 6])).toMatchObject({
    totals: [''],
    warnings: [expect.stringContaining(`the assignment has ${type} in Moodle`)],
    feedback: ['Ann_1'],
  });
});

test('a scale that ends with the maximum points gets the totals that it contains', () => {
  const rows = ['1,Ann', '2,Bob'].map((who) => `Participant ${who},,"0.0\n5.0\n10.0",Yes,-\n`).join('');
  expect(fill(FULL('Scale,') + rows, ['Ann', '1', 5], ['Bob', '2', 7])).toMatchObject({
    totals: ['5.0', ''],
    warnings: ['Moodle will ignore the grade of Participant 2, Bob, which is not on the scale (7)'],
  });
});
