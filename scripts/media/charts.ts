// The chart functions that the figure scripts use.
export * from '../../src/testbed/report/charts/axes.js';
export * from '../../src/testbed/report/charts/bars.js';
export * from '../../src/testbed/report/charts/coverage.js';
export * from '../../src/testbed/report/charts/figure.js';
export * from '../../src/testbed/report/charts/plot.js';
export * from '../../src/testbed/report/charts/theme.js';
