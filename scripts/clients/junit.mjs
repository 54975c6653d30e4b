// Reads test outcomes from a JUnit XML report written by pytest.
import { existsSync, readFileSync } from 'node:fs';
import { SaxesParser } from 'saxes';
import { firstLine } from '../check/outcomes.mjs';

const STATUS = { failure: 'failed', error: 'failed', skipped: 'skipped' };

/**
 * Returns the outcomes, named by pytest node ID, for example `tests/test_node.py::test_send`. Returns an empty array if
 * the report does not exist.
 */
export function readJunit(path) {
  const outcomes = [];
  const parser = new SaxesParser();
  parser.on('opentag', ({ name, attributes }) => {
    if (name === 'testcase')
      outcomes.push({
        name: `${attributes.file}::${attributes.name}`,
        status: 'passed',
        seconds: Number(attributes.time),
      });
    else if (name in STATUS)
      Object.assign(outcomes.at(-1), { status: STATUS[name], note: firstLine(attributes.message) });
  });
  if (existsSync(path)) parser.write(readFileSync(path, 'utf8')).close();
  return outcomes;
}
