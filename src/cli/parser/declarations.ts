// The classes with which a command declares its options, its arguments and their rules. They extend the classes of
// commander. The other files in this directory enforce the declarations, and derive the help from them.
//
// Descriptions and placeholders, such as `<file>`, are only shown to the user. Their wording never affects parsing.

import { Argument as BaseArgument, Option as BaseOption, Command as BaseParser, InvalidArgumentError } from 'commander';

/** The values that shell completion offers: the names of a server's nodes or networks, or the result of a function. */
type Completions = 'nodes' | 'networks' | (() => readonly string[]);

interface OptionRules {
  /** The effect of a second value. */
  repeat: 'refuse' | 'collect' | 'override';
  value?: 'path' | 'text';
  conflicts: readonly string[];
  excludes: readonly string[];
  compatibleWith?: string;
  requires?: { readonly option: string; readonly message: string };
  changedDefault?: { readonly option: string; readonly value: string };
  setsOptions?: boolean;
  /** The name of the environment variable if it differs from the usual name, or false if the option has none. */
  variable?: string | false;
  isProtective?: boolean;
  /** If set, the option disables the variables of all options but these. */
  disablesVariablesExcept?: readonly string[];
  isSuggestedFor?: (word: string) => boolean;
  completions?: Completions;
}

/** An option of a command. By default, it takes at most one value, and has an environment variable. */
export class Option extends BaseOption {
  readonly rules: OptionRules = { repeat: this.variadic ? 'collect' : 'refuse', conflicts: [], excludes: [] };

  /** The long name with its dashes, or the short name if the option has no long name. */
  get documentedName(): string {
    return this.long ?? (this.short as string);
  }

  /** Adds the course's spelling of the option, such as `-UIPort`, as a second name. */
  alias(alias: string): this {
    this.short = alias; // The constructor rejects a name with one dash and several letters.
    this.description += ` (alias: ${alias})`;
    return this;
  }

  /** Collects the values of all occurrences into an array. `split` returns the values of one occurrence. */
  repeatable(split = (text: string): string[] => [text]): this {
    this.argParser((text, previous: readonly string[] | undefined) => [...(previous ?? []), ...split(text)]);
    return this.declare({ repeat: 'collect' });
  }

  /** Lets the last value win. Use it for quantities and directories, which scripts override by appending an option. */
  overridable(): this {
    return this.declare({ repeat: 'override' });
  }

  /** Declares that the value is the path of a file or directory, which must not be empty or look like an option. */
  path(): this {
    return this.declare({ value: 'path' });
  }

  /** Declares that the value is free text, which may look like an option. */
  text(): this {
    return this.declare({ value: 'text' });
  }

  /**
   * Makes the parser refuse this option together with any of the named options, such as `--to`. If one of the two comes
   * from an environment variable, the variable is ignored instead.
   */
  override conflicts(names: string | string[]): this {
    return this.declare({ conflicts: [names].flat() });
  }

  /**
   * Like `conflicts`, but the command refuses the combination itself, for example to give a remedy. The parser only
   * ignores the variable. `--no-name` stands for `--name=false`. test/cli/parser/arguments.test.ts finds missing pairs.
   */
  excludes(...names: string[]): this {
    return this.declare({ excludes: names });
  }

  /** Exempts one value of an excluded option, for example `--engine=attached`. */
  compatibleWith(assignment: string): this {
    return this.declare({ compatibleWith: assignment });
  }

  /** Refuses this option on the command line, with `message`, unless the other option has a value. */
  requires(option: string, message: string): this {
    return this.declare({ requires: { option, message } });
  }

  /**
   * Gives another option a different default if this option has a value, also from its environment variable.
   *
   * @param option The key of the other option among the parsed flags, such as `address`.
   */
  changesDefault(option: string, value: string): this {
    return this.declare({ changedDefault: { option, value } });
  }

  /** Declares that a value such as `seed=7` sets the same thing as the option of that name, here `--seed 7`. */
  setsOptions(): this {
    return this.declare({ setsOptions: true });
  }

  /** Gives the environment variable another name than the usual one, or removes it. */
  variable(name: string | false): this {
    return this.declare({ variable: name });
  }

  /**
   * Declares that the variable protects the user, so a conflict refuses the command instead of ignoring the variable.
   * Otherwise, `send --lines` would publish a message for PEERSTER_SEND_TO to all nodes, which cannot be undone.
   */
  protective(): this {
    return this.declare({ isProtective: true });
  }

  /** Declares that the command reads only the variables of the named options if this option is on the command line. */
  disablesVariablesExcept(...names: string[]): this {
    return this.declare({ disablesVariablesExcept: names, variable: false });
  }

  /** Suggests this option in the error for an unknown option or a surplus argument that passes the test. */
  suggestFor(isSuggestedFor: (word: string) => boolean): this {
    return this.declare({ isSuggestedFor });
  }

  completes(completions: Completions): this {
    return this.declare({ completions });
  }

  override choices(values: readonly string[]): this {
    this.argChoices = [...values];
    return this.variadic
      ? this.repeatable((text) => [checkChoice(text, values)])
      : this.argParser((text) => checkChoice(text, values));
  }

  override argParser<T>(parse: (text: string, previous: T) => T): this {
    return super.argParser(withSubject(this.documentedName, parse));
  }

  private declare(rules: Partial<OptionRules>): this {
    Object.assign(this.rules, rules);
    return this;
  }
}

/**
 * An option that selects the server, network, node or credentials for a call. All commands share the option's
 * environment variable, so setting PEERSTER_ADDRESS once applies to every later command.
 */
export class ConnectionOption extends Option {}

interface ArgumentRules {
  isNonEmpty?: boolean;
  excludes: readonly string[];
  dashedContent?: string;
  completions?: Completions;
}

/** A positional argument of a command. */
export class Argument extends BaseArgument {
  readonly rules: ArgumentRules = { excludes: [] };

  /** Refuses an empty word, which usually comes from an unset shell variable. */
  nonEmpty(): this {
    return this.declare({ isNonEmpty: true });
  }

  /** See `Option.excludes`. */
  excludes(...names: string[]): this {
    return this.declare({ excludes: names });
  }

  /** Makes the error for an unknown option advise to put `--` before the argument, which it calls `content`. */
  mayContainDashes(content: string): this {
    return this.declare({ dashedContent: content });
  }

  completes(completions: Completions): this {
    return this.declare({ completions });
  }

  override choices(values: readonly string[]): this {
    this.argChoices = [...values];
    return this.argParser((text) => checkChoice(text, values));
  }

  override argParser<T>(parse: (text: string, previous: T) => T): this {
    return super.argParser(withSubject(`<${this.name()}>`, parse));
  }

  private declare(rules: Partial<ArgumentRules>): this {
    Object.assign(this.rules, rules);
    return this;
  }
}

/** The rules that apply to all options of a command. */
export interface CommandRules {
  /** Whether every option that is not repeatable is overridable, as in Go's flag package. */
  readonly lastValueWins?: boolean;
  /** Whether options accept empty values such as `-peers=`, as the course's programs do. */
  readonly acceptsEmptyValues?: boolean;
  /** Whether the variables omit the command's name, so that PEERSTER_UI_PORT configures both a node and its client. */
  readonly sharesVariables?: boolean;
  /** Whether the help lists the variable of every option, because the command typically runs as a deployed service. */
  readonly listsVariables?: boolean;
}

/** The parser of a command or subcommand. Each instance parses one command line. */
export class Parser extends BaseParser {
  declare readonly options: readonly Option[];
  declare readonly registeredArguments: readonly Argument[];
  declare readonly commands: readonly Parser[];
  declare parent: Parser | null;
  /** The aliases that appear on the command line. Commander does not record how an option was spelled. */
  readonly usedAliases = new Set<string>();
  /** The first word on the command line that looks like an option but is not an option of this command. */
  unknownWord: string | undefined;

  constructor(
    name?: string,
    readonly rules: CommandRules = {},
  ) {
    super(name);
  }

  /** The name of the command including its parents, for example `peerster network up`. */
  get fullName(): string {
    return this.parent === null ? this.name() : `${this.parent.fullName} ${this.name()}`;
  }

  /** Returns the option that a word such as `--json` or `-json` names, by its long or short name. */
  findOption(word: string): Option | undefined {
    if (!word.startsWith('-')) return undefined;
    const withoutDashes = (name: string | undefined) => name?.replace(/^--?/, '');
    return this.options.find(({ long, short }) => [long, short].map(withoutDashes).includes(withoutDashes(word)));
  }

  findSubcommand(word: string | undefined): Parser | undefined {
    return this.commands.find((each) => each.name() === word);
  }

  valueOfOption(option: Option): unknown {
    return this.getOptionValue(option.attributeName());
  }

  sourceOf(option: Option): string | undefined {
    return this.getOptionValueSource(option.attributeName());
  }

  override addOption(option: Option): this {
    return super.addOption(option);
  }

  override addArgument(argument: Argument): this {
    return super.addArgument(argument);
  }

  override createOption(flags: string, description?: string): Option {
    return new Option(flags, description);
  }

  override createArgument(name: string, description?: string): Argument {
    return new Argument(name, description);
  }

  override createCommand(name?: string): Parser {
    return new Parser(name);
  }
}

/** A value that the value parser of an option or argument has rejected. */
export class InvalidValueError extends Error {
  /** @param subject The option, argument or variable that has the value. */
  constructor(
    subject: string,
    text: string,
    readonly reason: string,
  ) {
    super(`invalid ${subject} value "${text}": ${reason}`);
  }
}

/** Wraps a value parser, which throws only the reason, so that its error also names the subject and the value. */
function withSubject<T>(subject: string, parse: (text: string, previous: T) => T): typeof parse {
  return (text, previous) => {
    try {
      return parse(text, previous);
    } catch (error) {
      throw error instanceof InvalidArgumentError ? new InvalidValueError(subject, text, error.message) : error;
    }
  };
}

function checkChoice(text: string, choices: readonly string[]): string {
  if (choices.includes(text)) return text;
  throw new InvalidArgumentError(`must be one of ${choices.join(', ')}`);
}
