// YAML schemas for node names, node patterns, settings, tags and course profiles.

import { isMap, isScalar, type Node, type Pair } from 'yaml';
import { MAX_CLUSTER_NODE_NAME_BYTES } from '../../../core/protocol/epoch.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import type { Tags } from '../../../core/protocol/member.js';
import {
  SETTING_DEFINITIONS,
  SETTING_NAMES,
  type SettingDefinition,
  type SettingName,
  type Settings,
  type SettingValue,
  settingUnit,
} from '../../../core/protocol/settings.js';
import { quoteInput } from '../../../text/format.js';
import type { NodePatterns } from '../../scenario/node-patterns.js';
import { COURSES_BY_YEAR, type CourseYear } from '../../scenario/programs/courses/years.js';
import { writeDuration } from '../../scenario/write-values.js';
import { checked, type Field, keyOf, listOf, record, tuple } from '../schema/compounds.js';
import { invalidValueMessage, scalar, sourceText } from '../schema/scalars.js';
import { settingValue } from '../schema/setting-value.js';
import type { YamlSchema } from '../schema/shape.js';

const NAME_SCHEMA = { type: ['string', 'number', 'boolean'], minLength: 1, maxLength: LIMITS.nameBytes };

/** Parses a node name. Numbers and booleans are accepted as names exactly as they are written. */
export const nodeName: YamlSchema<string> = nameSchema('a node name');

const pattern: YamlSchema<string> = nameSchema('a node name or pattern, for example n3 or n*');

/**
 * Returns a schema for names. Names in typographic quotes are rejected, because YAML would treat those quotes as part
 * of the name.
 */
function nameSchema(title: string): YamlSchema<string> {
  return checked(scalar(title, NAME_SCHEMA, parseName, sourceText), (name, written) => {
    if (name.length > LIMITS.nameBytes)
      return `invalid name ${quoteInput(name)}: must be at most ${MAX_CLUSTER_NODE_NAME_BYTES} bytes long (${LIMITS.nameBytes} in the course mode)`;
    return /^[\u2018-\u201f\xab\xbb].*[\u2018-\u201f\xab\xbb]$/.test(name)
      ? `${written} is enclosed in typographic quotes; use straight quotes: "${name.slice(1, -1)}"`
      : undefined;
  });
}

export const nodeNames: YamlSchema<readonly string[]> = listOf(
  pattern,
  'one or more node names or patterns, for example n3, n* or [n1, n2]',
);

/** Parses a list of node groups, for example `[n1, [n2, n3], "*"]`. */
export const nodeGroups: YamlSchema<readonly NodePatterns[]> = listOf(
  nodeNames,
  'a list of node groups, for example [[n1, n2], "*"]',
);

/** Parses exactly two groups of nodes. */
export const twoNodeGroups = tuple<[NodePatterns, NodePatterns]>(
  'two groups of nodes, for example [n1, n*] or [[n1, n2], [n3, n4]]',
  nodeNames,
  nodeNames,
);

function parseName(value: unknown): string | undefined {
  return typeof value === 'string' && value.length > 0 ? value : undefined;
}

/** Parses two node names, for example `[ann, bob]`. */
export const pairOfNames = tuple<[string, string]>('two node names, for example [ann, bob]', nodeName, nodeName);

/** Parses a map of node settings, keyed by setting name. */
export const nodeSettings: YamlSchema<Partial<Settings>> = record(
  'a settings map',
  Object.fromEntries(SETTING_NAMES.map((name) => [name, fieldOf(name)])),
) as YamlSchema<Partial<Settings>>;

function fieldOf(name: SettingName): Field<SettingValue> {
  const definition: SettingDefinition = SETTING_DEFINITIONS[name];
  const { type, description, default: value, strategy } = definition;
  const unit = type === 'boolean' || type === 'duration' ? '' : ` Unit: ${settingUnit(definition)}.`;
  const more = strategy === undefined ? '' : ` Applies only to the ${strategy} strategy.`;
  return {
    shape: settingValue(name),
    description: `${description}${unit} Default: ${writeSetting(name, value)}.${more}`,
  };
}

const tagValue = scalar(
  'a tag value',
  { type: ['string', 'number', 'boolean'] },
  (value) => (typeof value === 'string' ? value : undefined),
  sourceText,
);

/** Parses a map of member tags. Numbers and booleans are accepted as values exactly as they are written. */
export const memberTags: YamlSchema<Tags> = {
  title: 'a map of tags, for example { role: worker }',
  schema: { type: 'object', additionalProperties: tagValue.schema },
  read(node, context) {
    if (!isMap(node)) return context.addProblem(node, invalidValueMessage(node, memberTags.title));
    const entries = (node.items as Pair<Node, Node | null>[]).map((pair) => {
      const value = context.resolve(pair.value);
      const isMissing = value === undefined || (isScalar(value) && value.value === null);
      const key = keyOf(pair);
      return [
        key,
        isMissing
          ? context.addProblem(pair, `missing value for tag ${quoteInput(key)}`)
          : tagValue.read(value, context),
      ];
    });
    if (entries.some(([, value]) => value === undefined)) return undefined;
    return context.withSource(Object.fromEntries(entries) as Tags, node);
  },
};

const PROFILE_NAMES = Object.keys(COURSES_BY_YEAR) as `${CourseYear}`[];

/** Parses a course year, which is written as a number. */
export const profile = scalar(
  `a course year (${PROFILE_NAMES.join(' or ')})`,
  { enum: PROFILE_NAMES.map(Number) },
  (value) => PROFILE_NAMES.find((name) => name === String(value)),
) satisfies { parse(value: unknown): `${CourseYear}` | undefined };

/** Formats settings for a network file. Durations are written with a unit. */
export function writeSettings(settings: Partial<Settings>): object {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [name, writeSetting(name as SettingName, value)]),
  );
}

function writeSetting(name: SettingName, value: SettingValue): SettingValue | string {
  return SETTING_DEFINITIONS[name].type === 'duration' ? writeDuration(value as number) : value;
}
