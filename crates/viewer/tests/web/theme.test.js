/** The colours can be read, and told apart by everybody. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { colours } from '../../web/theme.js';
import { IDENTITIES } from '../../web/vocabulary.js';

const css = readFileSync(new URL('../../web/theme.css', import.meta.url), 'utf8');
const themes = { light: colours(css, false), dark: colours(css, true) };
const MESSAGES = ['blue', 'cyan', 'plum', 'green', 'amber', 'bad'];
/** In a figure, the types of messages have these colours. A lie has a shape of its own. */
const FIGURE_MESSAGES = IDENTITIES.map(({ stroke }) => stroke);
const GROUNDS = ['page', 'panel', ...Object.keys(themes.light).filter(it => it.includes('band'))];

const linear = value => value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
const light = colour => [1, 3, 5].map(at => linear(parseInt(colour.slice(at, at + 2), 16) / 255));

/** [wcag 1.4.3] */
function contrast(one, other) {
  const [low, high] = [one, other].map(colour => {
    const [red, green, blue] = light(colour);
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05;
  }).sort((a, b) => a - b);
  return high / low;
}

/** What people without one kind of cone see [machado2009]. */
const SIGHTS = {
  usual: [1, 0, 0, 0, 1, 0, 0, 0, 1],
  protanopia: [0.152286, 1.052583, -0.204868, 0.114503, 0.786281, 0.099216, -0.003882, -0.048116, 1.051998],
  deuteranopia: [0.367322, 0.860646, -0.227968, 0.280085, 0.672501, 0.047413, -0.01182, 0.04294, 0.968881],
  tritanopia: [1.255528, -0.076749, -0.178779, -0.078411, 0.930809, 0.147602, 0.004733, 0.691367, 0.3039],
};

/** A colour in a space in which distances are about as large as they seem: Oklab. */
function seen(colour, sight) {
  const by = (matrix, vector) => [0, 3, 6].map(row =>
    matrix[row] * vector[0] + matrix[row + 1] * vector[1] + matrix[row + 2] * vector[2]);
  const shown = by(SIGHTS[sight], light(colour)).map(value => Math.min(1, Math.max(0, value)));
  const cones = by([0.4122214708, 0.5363325363, 0.0514459929, 0.2119034982, 0.6806995451, 0.1073969566,
    0.0883024619, 0.2817188376, 0.6299787005], shown).map(Math.cbrt);
  return by([0.2104542553, 0.793617785, -0.0040720468, 1.9779984951, -2.428592205, 0.4505937099,
    0.0259040371, 0.7827717662, -0.808675766], cones);
}

const pairs = all => all.flatMap((one, nth) => all.slice(nth + 1).map(other => [one, other]));

for (const [name, theme] of Object.entries(themes)) {
  test(`${name}: texts and marks have contrast`, () => {
    const check = (one, other, least) => {
      const found = contrast(theme[one], theme[other]);
      assert.ok(found >= least, `${one} on ${other}: ${found.toFixed(2)}`);
    };
    for (const ground of GROUNDS) check('ink', ground, 7);
    for (const ground of ['page', 'panel']) check('muted', ground, 4.5);
    for (const ground of ['page', 'panel']) check('bad', ground, 4.5);
    check('blue', 'page', 4.5);
    for (const mark of [...MESSAGES, ...FIGURE_MESSAGES, 'edge']) check(mark, 'page', 3);
  });

  test(`${name}: the types of messages differ for colour-blind people`, () => {
    for (const sight of Object.keys(SIGHTS)) {
      for (const [one, other] of [...pairs(MESSAGES), ...pairs(FIGURE_MESSAGES)]) {
        const [a, b] = [one, other].map(colour => seen(theme[colour], sight));
        const found = Math.hypot(a[0] - b[0], a[1] - b[1], a[2] - b[2]);
        assert.ok(found >= 0.1, `${one} and ${other}, ${sight}: ${found.toFixed(3)}`);
      }
    }
  });
}
