// The assertion that all `checkInvariants` methods use. See "Checked invariants" in ARCHITECTURE.md.

/** Reports a bug in the core. */
export class InvariantError extends Error {
  /** @param invariant The statement that does not hold. It contains no values, so that failures can be grouped by it. */
  constructor(
    readonly invariant: string,
    values: object,
  ) {
    const json = JSON.stringify(values, (_key, value: unknown) =>
      typeof value === 'number' && !Number.isFinite(value) ? String(value) : value,
    );
    super(`invariant "${invariant}" is violated: ${json}`);
  }
}

/** Throws InvariantError unless `holds` is true. `values` are the offending values, for the error message. */
export function invariant(holds: boolean, statement: string, values: object): asserts holds {
  if (!holds) throw new InvariantError(statement, values);
}
