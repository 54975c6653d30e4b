// Words of ours as enums of the API, and back. A value has the name of its enum before the word: `in-sync` is EVENT_KIND_IN_SYNC.

/** Both ways, as TypeScript has an enum. */
type ApiEnum = Readonly<Record<string, string | number>>;

export function toEnum<Enum extends ApiEnum>(type: Enum, word: string): Enum[keyof Enum] {
  return type[`${prefixOf(type)}${word.replaceAll('-', '_').toUpperCase()}`] as Enum[keyof Enum];
}

/** `unspecified` for a value that is not set, and empty for one that this version does not know. */
export function toWord(type: ApiEnum, value: number): string {
  const name = value < 0 ? '' : String(type[value] ?? '');
  return name.slice(prefixOf(type).length).replaceAll('_', '-').toLowerCase();
}

function prefixOf(type: ApiEnum): string {
  return String(type[0]).replace(/UNSPECIFIED$/, '');
}
