import type { Browser } from 'playwright-core';

export declare const MISSING_BROWSER: string;
export declare function findBrowser(): string | undefined;
export declare function launchBrowser(): Promise<Browser>;
