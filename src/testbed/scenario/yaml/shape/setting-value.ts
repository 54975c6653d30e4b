import { invalidSetting } from '../../../../core/protocol/errors.js';
import { SETTING_DEFINITIONS, type SettingDefinition, type SettingName } from '../../../../core/protocol/settings.js';
import { number, parseText, type ScalarSchema, scalar } from './scalars.js';
import type { JsonSchema } from './shape.js';
import { bytes, duration, fraction } from './units.js';

/**
 * Returns the schema for a setting's value: a bare number or, for durations, sizes and fractions, a number with a unit.
 */
export function settingValue(name: SettingName): ScalarSchema<number> {
  const { unit, min, max }: SettingDefinition = SETTING_DEFINITIONS[name];
  if (unit === 'ms')
    return numberOr(duration, min, max, `a duration between ${min} and ${max} ms, for example 1500 or 1.5 s`);
  if (unit === 'bytes')
    return numberOr(bytes, min, max, `a size between ${min} and ${max} bytes, for example 1400 or 8 KiB`);
  if (unit === 'probability' || unit === 'fraction')
    return numberOr(fraction, min, max, `a fraction between ${min} and ${max}, for example 0.2 or 20%`);
  return number(min, max);
}

/** Returns a schema for a bounded number that can also be written as a string that `withUnit` parses. */
function numberOr(withUnit: ScalarSchema<number>, min: number, max: number, title: string): ScalarSchema<number> {
  const texts = (withUnit.schema['anyOf'] as readonly JsonSchema[]).filter(({ type }) => type === 'string');
  const bare = number(min, max);
  return scalar(title, { anyOf: [bare.schema, ...texts] }, (value) =>
    bare.parse(typeof value === 'number' ? value : withUnit.parse(value)),
  );
}

/** Parses a setting from a string, for example a flag value. Throws INVALID_SETTING if the value is invalid. */
export function parseSetting(name: SettingName, text: string): number {
  const shape = settingValue(name);
  const value = parseText(shape, text);
  if (value === undefined) throw invalidSetting(`invalid ${name} value "${text}": must be ${shape.title}`);
  return value;
}
