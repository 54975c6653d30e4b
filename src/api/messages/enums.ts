// Converts between internal kebab-case strings and protobuf enums, whose values are prefixed with the name of the enum.
// For example, `in-sync` corresponds to EVENT_KIND_IN_SYNC.

/** A numeric TypeScript enum, which maps names to numbers and numbers to names. */
type ApiEnum = Readonly<Record<string, string | number>>;

/** Returns the enum value that corresponds to a kebab-case name. */
export function stringToEnum<Enum extends ApiEnum>(type: Enum, kebabName: string): Enum[keyof Enum] {
  return type[`${prefixOf(type)}${kebabName.replaceAll('-', '_').toUpperCase()}`] as Enum[keyof Enum];
}

/** Returns the kebab-case name of an enum value: `unspecified` for zero, and an empty string for unknown values. */
export function enumToString(type: ApiEnum, value: number): string {
  const name = value < 0 ? '' : String(type[value] ?? '');
  return name.slice(prefixOf(type).length).replaceAll('_', '-').toLowerCase();
}

function prefixOf(type: ApiEnum): string {
  return String(type[0]).replace(/UNSPECIFIED$/, '');
}
