// The style sheet of all HTML reports. Colors, type sizes and spacing come from the tokens that the web UI also uses.
import { THEME_STYLE } from '../charts/theme.js';

const BASE = `
*{box-sizing:border-box}
body{margin:0;background:var(--panel);color:var(--text);font:var(--text-md)/1.5 var(--font);font-variant-numeric:tabular-nums}
h1,h2,h3{margin:0;font-weight:600;overflow-wrap:anywhere}h1{font-size:var(--text-2xl);line-height:1.25}h2{font-size:var(--text-lg)}
h3{font-size:var(--text-md);margin:var(--space-4) 0 var(--space-1)}
p,ul,ol,figure,pre{margin:var(--space-2) 0 0}ul,ol{padding-left:var(--space-5)}p,li,summary{overflow-wrap:anywhere}
a{color:var(--accent)}:focus-visible{outline:2px solid var(--accent);outline-offset:2px}
.quiet,figcaption{color:var(--quiet);font-size:var(--text-sm);font-weight:400}h2+.quiet{margin-top:0}
code,pre{font:var(--text-xs)/1.6 var(--font-mono);overflow-wrap:anywhere}
pre{padding:var(--space-3);border:1px solid var(--line);border-radius:var(--radius);background:var(--panel);white-space:pre-wrap}
details{margin-top:var(--space-2)}summary{padding:var(--space-1) 0;cursor:pointer}summary::marker{color:var(--quiet)}
button{min-height:var(--space-6);min-width:var(--space-6);padding:0;border:0;background:none;color:inherit;font:inherit;text-align:inherit;cursor:pointer}
button:hover{text-decoration:underline}
input{width:min(20rem,100%);padding:var(--space-1) var(--space-3);border:1px solid var(--edge);border-radius:var(--radius);background:var(--ground);color:inherit;font:inherit}
`;

const LAYOUT = `
header{border-bottom:1px solid var(--line);background:var(--ground)}
header>div,.layout{max-width:90rem;margin:auto;padding:var(--space-5) var(--space-6)}
header p{margin:0}.title{display:flex;flex-wrap:wrap;align-items:center;gap:var(--space-1) var(--space-3)}
.layout{display:grid;grid-template-columns:minmax(0,1fr);gap:var(--space-4) var(--space-6)}
.lead,.cards{display:flex;flex-wrap:wrap;gap:var(--space-4)}.lead>*,.cards>*{flex:1 1 100%;min-width:0;margin:0}.lead:empty{display:none}
section{padding:var(--space-4) var(--space-5);scroll-margin-top:var(--space-4)}
section,.figures>div{border:1px solid var(--line);border-radius:var(--radius-lg);background:var(--ground);box-shadow:var(--shadow)}
section:target{border-color:var(--accent)}.cards>.half{flex-basis:max(24rem,40%)}
nav ul{display:flex;flex-wrap:wrap;gap:var(--space-1);margin:var(--space-1) 0 0;padding:0;list-style:none}
nav p{margin:0;color:var(--quiet);font-size:var(--text-xs);font-weight:600}
nav a{display:block;padding:var(--space-1) var(--space-2);border-radius:var(--radius);background:var(--button);color:var(--text);font-size:var(--text-sm);text-decoration:none}
nav a:hover{background:var(--hover)}
.beside{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(20rem,100%),1fr));gap:0 var(--space-4)}
@media screen and (min-width:72rem){
.layout:has(nav){grid-template-columns:minmax(0,1fr) 11rem}.layout>*{grid-column:1}
.layout>nav{grid-area:1/2/span 2;align-self:start;position:sticky;top:var(--space-5);max-height:95vh;overflow:auto}
nav ul{display:block}nav p{padding-left:var(--space-2)}nav a:not(:hover){background:none}}
`;

const SUMMARY = `
.passed{--tone:var(--good);--fill:var(--good-tint);--icon:"✓"}.failed{--tone:var(--bad);--fill:var(--bad-tint);--icon:"✕"}
.warning{--tone:var(--warn);--fill:var(--warn-tint);--icon:"!"}
.badge{padding:2px var(--space-2);border-radius:var(--radius);background:var(--fill);color:var(--tone);font-size:var(--text-xs);font-weight:600;white-space:nowrap}
.title .badge{font-size:var(--text-md)}.badge::before{content:var(--icon)/"";margin-right:var(--space-1)}
.notice{padding:var(--space-3) var(--space-4);border-left:4px solid var(--tone,var(--outline));border-radius:var(--radius);background:var(--fill,var(--button))}
.notice p{margin:0}.notice li{white-space:pre-wrap}.outcome{color:var(--tone);font-weight:600}
.reproduction p{margin:0}.reproduction p::first-letter{text-transform:uppercase}
.reproduction pre{margin-top:var(--space-1);background:var(--ground);font-size:var(--text-sm);user-select:all}
.figures{display:flex;flex-wrap:wrap;gap:var(--space-4)}
.figures>div{flex:1 1 9rem;min-width:0;overflow-wrap:anywhere;padding:var(--space-3) var(--space-3) var(--space-3) var(--space-5)}.figures dt{color:var(--quiet);font-size:var(--text-sm)}.figures dd{margin:0}
.figures .value{font-size:var(--text-2xl);font-weight:600;line-height:1.35}.figures dd.quiet{font-size:var(--text-xs)}
.value .quiet{font-size:var(--text-md)}
`;

// A table that is wider than its card has a shadow on each side where columns are hidden. The two covers scroll with the
// table and hide the shadow at each end.
const TABLES = `
.scroll{margin-top:var(--space-2);overflow-x:auto}.window{max-height:21rem;overflow:auto}
.scroll{--cover:linear-gradient(var(--ground),var(--ground));background:var(--cover) 0/1rem 100% no-repeat local,var(--cover) 100%/1rem 100% no-repeat local,linear-gradient(90deg,var(--outline),transparent) 0/.75rem 100% no-repeat,linear-gradient(270deg,var(--outline),transparent) 100%/.75rem 100% no-repeat}
table{width:100%;border-collapse:collapse;font-size:var(--text-sm)}
th,td{padding:6px var(--space-3);border-bottom:1px solid var(--line);text-align:right;vertical-align:baseline}
th{color:var(--quiet);font-size:var(--text-xs);font-weight:600}tbody tr:last-child td{border-bottom:0}
tr>:first-child{padding-left:0;text-align:left}tr>:last-child{padding-right:0}tr.bound td,td.bound{color:var(--source)}
td .quiet{display:block;font-size:var(--text-xs)}td:has(.amount){white-space:nowrap}
.words :is(th,td),.class .text{text-align:left}.words td:first-child{white-space:nowrap}.words td+td{min-width:6rem}
.amount{display:block;height:4px;min-width:1px;margin:2px 0 2px auto;border-radius:2px;background:var(--series)}.words .amount{margin-left:0}
.best{font-weight:600}.best::before{content:"✓ ";color:var(--good)}
.class tr>:not(:first-child){padding-left:var(--space-1)}.class+script+.class{margin-top:var(--space-6)}
.class .scroll{max-height:85vh}.class th{position:sticky;top:0;background:var(--ground)}.class tbody tr:hover{background:var(--panel)}
[aria-sort=ascending] button::after{content:" ↑"}[aria-sort=descending] button::after{content:" ↓"}
`;

const CHARTS = `
figure>svg{display:block;width:100%;max-width:34rem;height:auto;margin:auto;font:11px var(--font);overflow:visible}
figure>svg:has(.link){max-width:28rem}.tick{fill:var(--quiet)}.ring{stroke:var(--line);fill:none}.link{stroke:var(--link);opacity:.5;fill:none}
.node{fill:color-mix(in srgb,var(--accent) var(--age),var(--tint));stroke:var(--accent);stroke-width:.5}
.source{fill:var(--source)}.missed{fill:none;stroke:var(--bad);stroke-width:2}
.symbol,.key{white-space:nowrap}.symbol{margin-right:var(--space-3)}.symbol svg{margin-right:var(--space-1);vertical-align:-2px}
.key::before{content:"";display:inline-block;width:var(--space-4);height:3px;margin-right:6px;vertical-align:middle;background:var(--series)}
`;

const TIMELINE = `
.timeline{margin-top:var(--space-3)}
.lane{display:grid;grid-template-columns:min(15rem,30%) minmax(0,1fr);column-gap:var(--space-4);border-top:1px solid var(--line)}
.lane>p{margin:0;padding:var(--space-2) 0;line-height:1.35}.lane strong{display:block;font-weight:600}.lane .quiet{font-size:var(--text-xs)}
.track{position:relative;min-height:3.25rem;background:linear-gradient(90deg,var(--line) 1px,transparent 0) 0 0/var(--tick) 100%}
.track>*{position:absolute}.track svg{left:0;bottom:0;width:100%;height:calc(100% - 1.75rem);overflow:visible}
.track path{fill:var(--tone);fill-opacity:.18;stroke:var(--tone);stroke-width:1.5;stroke-linejoin:round;vector-effect:non-scaling-stroke}
.when{top:var(--space-1);padding:0 2px;border-radius:2px;background:var(--ground);font-size:var(--text-sm);font-weight:600;white-space:nowrap}
.bar{top:1.75rem;height:var(--space-3);min-width:4px;border:1px solid var(--tone);border-radius:3px;background:color-mix(in srgb,var(--tone) 45%,var(--ground))}
.shade.open{border-right:0;background:none}
.shade{top:0;bottom:0;border:dashed var(--tone);border-width:0 1px;background:color-mix(in srgb,var(--tone) 7%,transparent)}
.series .track{min-height:7rem}.series .when{margin-left:2px;color:var(--quiet);font-size:var(--text-xs);font-weight:400}
.outage{--tone:var(--bad)}.degraded{--tone:var(--warn)}.change{--tone:var(--link)}.series{--tone:var(--accent)}
.axis{border-color:var(--edge)}.axis .track{min-height:var(--space-6);background:none}.axis>p{padding:var(--space-1) 0}
.axis .track span{top:var(--space-1);transform:translateX(-50%);color:var(--quiet);font-size:var(--text-xs);white-space:nowrap}
`;

const PHONE_AND_PRINT = `
@media screen and (max-width:40rem){
header>div,.layout{padding:var(--space-4) var(--space-3)}section,.figures>div{padding:var(--space-3) var(--space-4)}th,td{padding-inline:var(--space-2)}
figure>svg{font-size:14px}.lane{display:block}.lane>p{padding-bottom:var(--space-1)}.axis>p{display:none}.series .track{min-height:6rem}}
@media print{
:root{font-size:12px;print-color-adjust:exact}body{background:none}nav,input{display:none}header>div,.layout{padding-inline:0}
.layout{display:block}.cards{margin-top:var(--space-4)}section,.figures>div{box-shadow:none}
.half,.timeline,figure,tr{break-inside:avoid}h2,h3,h2+p{break-after:avoid}.class .scroll,.scroll,.window{max-height:none;overflow:visible}
.lead,.cards{display:block}.lead>*,.cards>*{margin-bottom:var(--space-4)}.cards>.half{display:inline-block;width:49%;margin-right:.5%;vertical-align:top}
.class th,.class td{padding-inline:var(--space-1)}}
`;

export const STYLE = [THEME_STYLE, BASE, LAYOUT, SUMMARY, TABLES, CHARTS, TIMELINE, PHONE_AND_PRINT].join('');
