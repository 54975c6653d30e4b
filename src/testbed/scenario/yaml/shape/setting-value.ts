import { invalidSetting } from '../../../../core/protocol/errors.js';
import {
  describeValidValues,
  SETTING_DEFINITIONS,
  type SettingDefinition,
  type SettingName,
  type SettingValue,
  toSettingValue,
} from '../../../../core/protocol/settings.js';
import { parseText, type ScalarSchema, scalar } from './scalars.js';
import type { JsonSchema } from './shape.js';
import { bytes, duration, fraction } from './units.js';

/** The types of settings whose values can be written with a unit. */
const WITH_UNIT = {
  duration: { shape: duration, example: '1500 or 1.5 s' },
  size: { shape: bytes, example: '1400 or 8 KiB' },
  probability: { shape: fraction, example: '0.2 or 20%' },
};

/** Returns the schema for a setting's value. Durations, sizes and probabilities are bare numbers or have a unit. */
export function settingValue(name: SettingName): ScalarSchema<SettingValue> {
  const definition: SettingDefinition = SETTING_DEFINITIONS[name];
  const title = describeValidValues(definition);
  const check = (value: unknown) => toSettingValue(definition, value);
  if (definition.type === 'boolean') return scalar(title, { enum: [true, false, 1, 0] }, check);
  const { type, min, max } = definition;
  const bare = { type: type === 'probability' ? 'number' : 'integer', minimum: min, maximum: max };
  if (type === 'integer') return scalar(title, bare, check);
  const { shape, example } = WITH_UNIT[type];
  const texts = (shape.schema['anyOf'] as readonly JsonSchema[]).filter((each) => each['type'] === 'string');
  return scalar(`${title}, for example ${example}`, { anyOf: [bare, ...texts] }, (value) =>
    check(typeof value === 'string' ? shape.parse(value) : value),
  );
}

/** Parses a setting from a string, for example a flag value. Throws INVALID_SETTING if the value is invalid. */
export function parseSetting(name: SettingName, text: string): SettingValue {
  const shape = settingValue(name);
  const value = text === 'true' || text === 'false' ? shape.parse(text === 'true') : parseText(shape, text);
  if (value === undefined) throw invalidSetting(`invalid ${name} value "${text}": must be ${shape.title}`);
  return value;
}
