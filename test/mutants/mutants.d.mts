export interface Mutant {
  /** The folder of src, `page` or `clients`. */
  readonly module?: string;
  readonly name: string;
  /** From the root of the repository. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}
export declare const MUTANTS: readonly Mutant[];
