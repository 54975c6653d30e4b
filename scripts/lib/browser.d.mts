import type { Browser } from 'playwright-core';

export declare const BROWSER_HINT: string;
export declare function findBrowser(): string | undefined;
export declare function launchBrowser(): Promise<Browser>;
