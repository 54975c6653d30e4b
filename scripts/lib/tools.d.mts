export type Tool = 'cargo' | 'curl' | 'go' | 'ip' | 'javac' | 'make' | 'perl' | 'python' | 'unshare';

export declare function checkTool(tool: Tool): string | undefined;
export declare function describeMissingTool(name: string, packages: string): string;
