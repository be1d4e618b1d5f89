/**
 * Draws a run as the viewer does, for the guide: `node figure.js trace.sbt` prints an SVG. Its colours
 * follow the theme of the reader.
 */
import { readFileSync } from 'node:fs';
import { linked } from '../../web/links.js';
import { poster } from '../../web/poster.js';
import { State } from '../../web/state.js';
import { svg } from '../../web/svg.js';
import { colours } from '../../web/theme.js';
import { readTrace } from '../../web/trace.js';

const WIDTH = 1000;

const css = readFileSync(new URL('../../web/theme.css', import.meta.url), 'utf8');
const [light, dark] = [false, true].map(isDark => colours(css, isDark));
const names = Object.keys(light).filter(name => light[name].startsWith('#'));
const style = palette => `:root{${names.map(name => `--${name}:${palette[name]}`).join(';')}}`;

const state = new State(linked(readTrace(new Uint8Array(readFileSync(process.argv[2])).buffer)), () => {});
state.resize(WIDTH);
const { findings: [found], program } = state.run.trace.about;
const title = found ? `${found.id}: ${found.sentence}` : program;
const shared = Object.fromEntries(names.map(name => [name, `var(--${name})`]));
process.stdout.write(svg(poster(state, WIDTH), { ...light, ...shared }, title).replace('</title>',
  `</title>\n<style>${style(light)}\n@media(prefers-color-scheme:dark){${style(dark)}}</style>\n`));
