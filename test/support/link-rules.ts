import { DROP, type LinkBehavior, type LinkRule, PASS } from '../../src/testbed/scenario/links/link-rule.js';

/** A `LinkBehavior` that combines rules, which can be added and removed during a run. */
export class LinkRules implements LinkBehavior {
  private rules: readonly LinkRule[];

  constructor(...rules: LinkRule[]) {
    this.rules = rules;
  }

  /** Adds a rule and returns a function that removes it. */
  add(rule: LinkRule): () => void {
    this.rules = [...this.rules, rule];
    return () => {
      this.rules = this.rules.filter((other) => other !== rule);
    };
  }

  /** Returns the sum of the delays of all rules. If a rule drops the datagram, the remaining rules are not called. */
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
