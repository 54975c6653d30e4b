import { DROP, type LinkBehavior, type LinkRule, PASS } from '../../src/testbed/scenario/links/link-rule.js';

/** A `LinkBehavior` made of rules, which may be added and lifted while traffic flows. */
export class LinkRules implements LinkBehavior {
  private rules: readonly LinkRule[];

  constructor(...rules: LinkRule[]) {
    this.rules = rules;
  }

  /** Puts a rule in force. Returns the way to lift it. */
  add(rule: LinkRule): () => void {
    this.rules = [...this.rules, rule];
    return () => {
      this.rules = this.rules.filter((other) => other !== rule);
    };
  }

  /** The sum of all rules. A datagram that one rule drops does not reach the next ones. */
  transitTime(from: number, to: number, bytes: number, now: number): number {
    let delay = PASS;
    for (const rule of this.rules) {
      delay += rule(from, to, bytes, now);
      if (delay === DROP) break;
    }
    return delay;
  }

  extraCopies(): number {
    return 0;
  }

  changeOf(): undefined {
    return undefined;
  }
}
