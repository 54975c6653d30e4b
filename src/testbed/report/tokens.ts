// Design tokens for the web UI and the HTML reports. They are defined here because reports cannot import the web UI.
// test/web/ui.test.ts checks that the color pairs in use meet the WCAG AA contrast ratios.

/** Theme colors by the name of their CSS custom property, as pairs of a light and a dark value. */
export const COLORS = {
  // Backgrounds: `panel` for the page, `ground` for cards and graphs, `button` and `hover` for neutral fills.
  ground: ['#ffffff', '#171c23'],
  panel: ['#f6f8fa', '#0f1318'],
  button: ['#eef1f5', '#232a34'],
  hover: ['#e2e7ed', '#2e3743'],
  // Primary and secondary text.
  text: ['#1b2530', '#e4e9ef'],
  quiet: ['#566270', '#9ca8b5'],
  // Borders: `line` for cards and dividers, `outline` for buttons, `edge` for input fields.
  line: ['#e1e6ec', '#29313c'],
  outline: ['#c8d0da', '#3d4856'],
  edge: ['#848f9d', '#667483'],
  // The accent and status colors. Each is readable on its own tint.
  accent: ['#1763ad', '#74b5f3'],
  tint: ['#e8f1fb', '#182c40'],
  good: ['#187339', '#5ecb7b'],
  'good-tint': ['#e5f5ea', '#162e20'],
  warn: ['#8a5700', '#e9b653'],
  'warn-tint': ['#fdf3dc', '#332912'],
  bad: ['#b92525', '#ff8585'],
  'bad-tint': ['#fdecec', '#3a1d20'],
  // Network graphs and charts.
  link: ['#8996a4', '#667482'],
  'link-failed': ['#cc1466', '#ff6fae'],
  node: ['#e8edf3', '#28313b'],
  'node-edge': ['#74818f', '#8795a3'],
  reached: ['#1f78cc', '#4b9fea'],
  source: ['#b84e12', '#f0964f'],
  misled: ['#a93a9c', '#dc7fd0'],
  down: ['#b92525', '#ff8080'],
  'packet-rumor': ['#c46506', '#ffab4d'],
  'packet-status': ['#6c7987', '#93a1af'],
  'packet-private': ['#8e44ad', '#cb90ea'],
  'packet-file': ['#178445', '#56cf86'],
  'packet-search': ['#0b8794', '#4fd0dc'],
} as const;

/** Tokens that are the same in both themes. `space-N` is N times 4 px at the default font size. */
const SCALES = {
  font: 'system-ui,-apple-system,"Segoe UI",Roboto,sans-serif',
  'font-mono': 'ui-monospace,SFMono-Regular,Menlo,Consolas,"Liberation Mono",monospace',
  'text-xs': '0.75rem',
  'text-sm': '0.8125rem',
  'text-md': '0.875rem',
  'text-lg': '1rem',
  'text-xl': '1.25rem',
  'text-2xl': '1.5rem',
  ...Object.fromEntries([1, 2, 3, 4, 5, 6, 8, 12].map((step) => [`space-${step}`, `${step / 4}rem`])),
  'radius-sm': '3px',
  radius: '6px',
  'radius-lg': '10px',
  backdrop: '#0f131866',
  shadow: '0 1px 2px #0f13180d',
  'shadow-lg': '0 4px 16px #0f131824',
};

function declareColors(theme: 0 | 1): string {
  return declare(Object.entries(COLORS).map(([name, values]) => [name, values[theme]]));
}

function declare(tokens: readonly (readonly [string, string])[]): string {
  return tokens.map(([name, value]) => `--${name}:${value};`).join('');
}

/** Style sheet that declares all tokens as custom properties and follows the system's color scheme. */
export const TOKENS_CSS =
  `:root{color-scheme:light dark;${declare(Object.entries(SCALES))}${declareColors(0)}}` +
  `@media (prefers-color-scheme:dark){:root{${declareColors(1)}}}`;
