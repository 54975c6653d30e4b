// YAML schemas for the `strategy` key of a network file.

import { isMap, type Node, type Pair } from 'yaml';
import { isStrategyName } from '../../../core/dissemination/built-in-strategies.js';
import type { StrategyParameters } from '../../../core/dissemination/strategy.js';
import { checkStrategyName } from '../../../node/option-checks.js';
import { catchError } from '../../scenario/catch-error.js';
import { formatStrategyReference, parseStrategyReference } from '../../scenario/strategy-reference.js';
import { checked, keyOf, record, transform, withShorthand } from '../schema/compounds.js';
import { invalidValueMessage, scalar, text } from '../schema/scalars.js';
import type { YamlSchema } from '../schema/shape.js';

/** Parses the name of a built-in strategy or the path of a custom module. */
const strategyName: YamlSchema<string> = {
  title: 'tree, mongering, simple, or the path to a custom strategy',
  schema: text.schema,
  read(node, context) {
    const name = text.read(node, context);
    const error = name === undefined ? undefined : catchError(() => checkStrategyName(name));
    return error === undefined ? name : context.addProblem(node, error.message);
  },
};

const parameter = scalar('a number, string or boolean', { type: ['number', 'string', 'boolean'] }, (value) =>
  typeof value === 'number' || typeof value === 'string' || typeof value === 'boolean' ? value : undefined,
);

/**
 * Parses the parameters of a custom strategy. Any key is accepted, because only the strategy module defines the valid
 * names.
 */
const parameters: YamlSchema<StrategyParameters> = {
  title: 'a map of parameters, for example { fanOut: 3 }',
  schema: { type: 'object', additionalProperties: parameter.schema },
  read(node, context) {
    if (!isMap(node)) return context.addProblem(node, invalidValueMessage(node, this.title));
    const values: Record<string, string | number | boolean> = {};
    for (const pair of node.items as Pair<Node, Node | null>[]) {
      const written = context.resolve(pair.value);
      const value =
        written === undefined
          ? context.addProblem(pair, `missing value for "${keyOf(pair)}"`)
          : parameter.read(written, context);
      if (value === undefined) return undefined;
      values[keyOf(pair)] = value;
    }
    return values;
  },
};

const strategyWithParameters = record('a strategy with parameters', {
  module: {
    shape: strategyName,
    description: 'Path to the strategy module, for example ./my-strategy.ts.',
    required: true,
  },
  parameters: {
    shape: parameters,
    description: 'Values that the strategy reads from `node.parameters`, for example { fanOut: 3 }.',
  },
});

const customStrategy = checked(strategyWithParameters, ({ module, parameters: chosen }) =>
  isStrategyName(module) && chosen !== undefined
    ? `the built-in ${module} strategy has no parameters; use "settings" instead (see docs/reference/settings.md)`
    : undefined,
);

/** Parses a dissemination strategy into a built-in name or a module reference with a query string of parameters. */
export const strategy: YamlSchema<string> = withShorthand(
  strategyName,
  transform(customStrategy, (written) => {
    const { path, parameters: own } = parseStrategyReference(written.module);
    return formatStrategyReference(path, { ...own, ...written.parameters });
  }),
);
