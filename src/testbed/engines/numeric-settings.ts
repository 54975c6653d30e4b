// The form in which settings reach nodes that run outside this process.

import { SETTING_NAMES, type SettingName, type Settings } from '../../core/protocol/settings.js';

/** Converts booleans to 1 and 0 for the gRPC API and the stdio protocol, which carry every setting as a number. */
export function toNumericSettings(values: Settings): Record<SettingName, number> {
  return Object.fromEntries(SETTING_NAMES.map((name) => [name, Number(values[name])])) as Record<SettingName, number>;
}
