import type { Mutant } from '../mutants.mjs';
export declare const PLANTED_FAULTS: readonly Mutant[];
