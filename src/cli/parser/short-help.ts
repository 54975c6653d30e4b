// The two levels of help for commands whose full help exceeds 50 lines. `--help` prints the examples and the common
// options, and `peerster help COMMAND` prints everything.

import type { AddHelpTextPosition } from 'commander';
import { type CommandRules, Parser } from './declarations.js';

/** A parser whose `--help` option prints an excerpt of the full help. */
export class ShortHelpParser extends Parser {
  private examples = '';

  /** @param commonOptions Long names of the options that `--help` lists, most important first. */
  constructor(
    name: string,
    private readonly commonOptions: readonly string[],
    rules?: CommandRules,
  ) {
    super(name, rules);
  }

  /** Adds text to the full help. The short help includes only the text's "Examples:" paragraph. */
  override addHelpText(position: AddHelpTextPosition, text: Parameters<Parser['addHelpText']>[1] | string): this {
    if (typeof text !== 'string') return super.addHelpText(position, text);
    this.examples += /^Examples:(\n.+)+/m.exec(text)?.[0] ?? '';
    return super.addHelpText(position, text);
  }

  /** Prints the short help. Commander calls this method for `--help`. */
  override outputHelp(): void {
    const output = this.configureOutput();
    output.writeOut?.(this.formatShortHelp(output.getOutHelpWidth?.() ?? 80));
  }

  outputFullHelp(): void {
    super.outputHelp();
  }

  private formatShortHelp(helpWidth: number): string {
    const help = this.createHelp();
    help.prepareContext({ helpWidth });
    const args = help.visibleArguments(this).map((each) => [each.name(), help.argumentDescription(each)] as const);
    const options = this.commonOptions.map((name) => {
      const option = this.findOption(name);
      if (option === undefined) throw new Error(`the common option ${name} is not defined`);
      return [option.flags, help.optionDescription(option)] as const;
    });
    const termWidth = Math.max(...[...args, ...options].map(([term]) => term.length));
    const formatList = (heading: string, entries: typeof options): string =>
      [heading, ...entries.map(([term, text]) => help.formatItem(term, termWidth, text, help))].join('\n');
    const [firstParagraph = ''] = this.description().split('\n\n');
    return [
      `Usage: ${help.commandUsage(this)}`,
      help.boxWrap(firstParagraph, helpWidth),
      this.examples,
      ...(args.length === 0 ? [] : [formatList('Arguments:', args)]),
      formatList('Common options:', options),
      `Run "${fullHelpCommandLine(this)}" for all options and details.\n`,
    ].join('\n\n');
  }
}

/** Returns the command line that prints a command's full help, for example `peerster help network up`. */
export function fullHelpCommandLine(parser: Parser): string {
  return parser.parent === null
    ? parser.name().replace(/^peerster/, 'peerster help')
    : `${fullHelpCommandLine(parser.parent)} ${parser.name()}`;
}
