import { isMap, type Node, type Pair } from 'yaml';
import type { RuleParameters } from '../../../../core/dissemination/spreading-rule.js';
import { checkRuleName, isRuleName } from '../../../../core/dissemination/spreading-rules.js';
import { errorOf } from '../../checks/problem.js';
import { formatRuleReference, parseRuleReference } from '../../rule-reference.js';
import { checked, keyOf, record, shortOr, transform } from '../shape/compounds.js';
import { formatNode, scalar, text } from '../shape/scalars.js';
import type { Shape } from '../shape/shape.js';

/** The name of a rule, or the path of a module as it is written. */
const ruleName: Shape<string> = {
  title: 'tree, mongering, simple, or the path of a rule of your own',
  schema: text.schema,
  read(node, context) {
    const name = text.read(node, context);
    const error = name === undefined ? undefined : errorOf(() => checkRuleName(name));
    return error === undefined ? name : context.addProblem(node, error.message);
  },
};

const parameter = scalar('a number, a text, true or false', { type: ['number', 'string', 'boolean'] }, (value) =>
  typeof value === 'number' || typeof value === 'string' || typeof value === 'boolean' ? value : undefined,
);

/** Values by names that only the rule knows. */
const parameters: Shape<RuleParameters> = {
  title: 'parameters by their names, as { fanOut: 3 }',
  schema: { type: 'object', additionalProperties: parameter.schema },
  read(node, context) {
    if (!isMap(node)) return context.addProblem(node, `${formatNode(node)} must be ${this.title}`);
    const values: Record<string, string | number | boolean> = {};
    for (const pair of node.items as Pair<Node, Node | null>[]) {
      const written = context.resolve(pair.value);
      const value =
        written === undefined
          ? context.addProblem(pair, `"${keyOf(pair)}" has no value`)
          : parameter.read(written, context);
      if (value === undefined) return undefined;
      values[keyOf(pair)] = value;
    }
    return values;
  },
};

const ruleWithParameters = record('a rule with parameters', {
  rule: { shape: ruleName, about: 'the module, as ./my-rule.ts', required: true },
  parameters: { shape: parameters, about: 'what the rule finds in `node.parameters`, as { fanOut: 3 }' },
});

const ownRule = checked(ruleWithParameters, ({ rule, parameters: chosen }) =>
  isRuleName(rule) && chosen !== undefined ? `${rule} has no parameters, but settings: docs/settings.md` : undefined,
);

/** How nodes spread rumors: the name of a rule, or a reference to a module. */
export const spreading: Shape<string> = shortOr(
  ruleName,
  transform(ownRule, (written) => {
    const { path, parameters: own } = parseRuleReference(written.rule);
    return formatRuleReference(path, { ...own, ...written.parameters });
  }),
);
