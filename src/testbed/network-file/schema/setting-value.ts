import { invalidSetting } from '../../../core/protocol/errors.js';
import {
  describeValidValues,
  SETTING_DEFINITIONS,
  type SettingDefinition,
  type SettingName,
  type SettingValue,
  toSettingValue,
} from '../../../core/protocol/settings.js';
import { quoteInput } from '../../../text/format.js';
import { DURATION_UNITS } from '../../../text/units.js';
import { writeDuration } from '../../scenario/write-values.js';
import { invalidValueMessage, isScalar, parseText, type ScalarSchema, scalar } from './scalars.js';
import type { JsonSchema } from './shape.js';
import { bytes, duration, fraction } from './units.js';

/** The types of settings whose unit is optional. */
const WITH_OPTIONAL_UNIT = {
  size: { shape: bytes, example: '1400 or 8 KiB' },
  probability: { shape: fraction, example: '0.2 or 20%' },
};

/**
 * Returns the schema for a setting's value. A duration needs a unit unless it is 0, because `--anti-entropy=1` means a
 * second, whereas settings are stored in milliseconds. Sizes and probabilities are bare numbers or have a unit.
 */
export function settingValue(name: SettingName): ScalarSchema<SettingValue> {
  const definition: SettingDefinition = SETTING_DEFINITIONS[name];
  const title = describeValidValues(definition);
  const check = (value: unknown) => toSettingValue(definition, value);
  if (definition.type === 'boolean') return scalar(title, { enum: [true, false, 1, 0] }, check);
  const { type, min, max } = definition;
  if (type === 'duration') {
    const shape = scalar(
      `a duration with a unit (${DURATION_UNITS.names}) between ${writeDuration(min)} and ${writeDuration(max)}`,
      { anyOf: [...(min === 0 ? [{ const: 0 }] : []), ...textSchemas(duration)] },
      (value) => check(duration.parse(value)),
    );
    return {
      ...shape,
      read: (node, context) =>
        isScalar(node) && shape.parse(node.value) === undefined
          ? context.addProblem(node, invalidValueMessage(node, describeExpected(shape, String(node.value))))
          : shape.read(node, context),
    };
  }
  const bare = { type: type === 'probability' ? 'number' : 'integer', minimum: min, maximum: max };
  if (type === 'integer') return scalar(title, bare, check);
  const { shape, example } = WITH_OPTIONAL_UNIT[type];
  return scalar(`${title}, for example ${example}`, { anyOf: [bare, ...textSchemas(shape)] }, (value) =>
    check(typeof value === 'string' ? shape.parse(value) : value),
  );
}

function textSchemas({ schema }: ScalarSchema<number>): JsonSchema[] {
  return (schema['anyOf'] as readonly JsonSchema[]).filter((each) => each['type'] === 'string');
}

/** Describes the valid values. If `text` lacks only a unit of time, the description ends with the likely spellings. */
function describeExpected(shape: ScalarSchema<SettingValue>, text: string): string {
  const spellings = [`${text}ms`, `${text}s`].filter((each) => /\d$/.test(text) && shape.parse(each) !== undefined);
  return spellings.length === 0 ? shape.title : `${shape.title}; write ${spellings.join(' or ')}`;
}

/** Parses a setting from a string, for example a flag value. Throws INVALID_SETTING if the value is invalid. */
export function parseSetting(name: SettingName, text: string): SettingValue {
  const shape = settingValue(name);
  const value = text === 'true' || text === 'false' ? shape.parse(text === 'true') : parseText(shape, text);
  if (value === undefined)
    throw invalidSetting(`invalid ${name} value ${quoteInput(text)}: must be ${describeExpected(shape, text)}`);
  return value;
}
