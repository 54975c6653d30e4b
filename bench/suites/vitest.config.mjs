// The package is a symbolic link here. Vitest would transform it, which it does not do with an installed package.
export default { test: { testTimeout: 300_000, server: { deps: { external: [/\/dist\//] } } } };
