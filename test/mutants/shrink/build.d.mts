import type { Mutant } from '../mutants.mjs';
import type { Proof } from './prove.js';

export declare function loadWith(fault: Mutant): Promise<{ readonly prove: () => Promise<Proof | undefined> }>;
