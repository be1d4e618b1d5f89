/** One shape means one role, and one colour one state. These tests need no browser. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { after, test } from 'node:test';
import { readFilm } from '../../web/stage/film.js';
import { loadViews, scenery } from '../../web/stage/scenery.js';
import { colours } from '../../web/theme.js';
import { IDENTITIES, STATES } from '../../web/vocabulary.js';
import { PIECES, headlessEngine } from './headless.js';

const WEB = new URL('../../web/', import.meta.url);
const THEME = colours(readFileSync(new URL('theme.css', WEB), 'utf8'), false);
const WIDTH = 683;
/** The largest side of a legend's sample, and its largest distance from its label. */
const SAMPLE_MAX = 16;
const GAP_MAX = 8;

/** The colours that narration may name. The others look too different in dark mode. */
const COLOUR_WORDS = {
  blue: ['blue'],
  green: ['green', 'band-2'],
  amber: ['amber', 'band-1'],
  red: ['bad', 'bad-band'],
  orange: [],
  yellow: [],
  purple: [],
  pink: [],
};

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

const FIGURES = await drawFigures();

/** Each figure's picture in the middle and at the end of each paragraph. */
async function drawFigures() {
  const engine = headlessEngine();
  const all = [];

  for (const piece of PIECES.filter(({ id }) => id.startsWith('figure/'))) {
    const film = readFilm(await engine.film(piece, piece.plant, {}));
    await loadViews(film);

    const scene = scenery(film, WIDTH);
    const pictures = film.paragraphs.flatMap(paragraph => {
      const { from, to } = paragraph;
      return [(from + to) / 2, to].map(time => scene.draw(time, { paragraph }));
    });
    all.push({ id: piece.id, film, pictures });
  }
  return all;
}

function boxOf({ op, x, y, w, h, r }) {
  return op === 'disc' ? { x: x - r, y: y - r, w: 2 * r, h: 2 * r } : { x, y, w, h };
}

/** A legend's entry is a small shape that is directly followed by its label. */
function legendOf({ shapes }) {
  return shapes.flatMap((sample, nth) => {
    const label = shapes[nth + 1];
    if (!['rect', 'disc'].includes(sample.op) || label?.anchor !== 'start') return [];

    return isLabelled(boxOf(sample), label) ? [{ text: label.text, colour: colourOf(sample) }] : [];
  });
}

function isLabelled({ x, y, w, h }, label) {
  const isSmall = Math.max(w, h) <= SAMPLE_MAX;
  const gap = label.x - (x + w);

  return isSmall && gap > 0 && gap <= GAP_MAX && Math.abs(label.y - y - h / 2) < GAP_MAX;
}

const colourOf = ({ fill, stroke }) => `${fill} in ${stroke}`;

test('no legend uses one colour twice', () => {
  const wrong = new Set();
  let entries = 0;

  for (const { id, pictures } of FIGURES) {
    for (const legend of pictures.map(legendOf)) {
      for (const { text, colour } of legend) {
        const first = legend.find(it => it.colour === colour);
        if (first.text !== text) wrong.add(`${id}: "${first.text}" and "${text}" are ${colour}`);
      }
      entries += legend.length;
    }
  }

  assert.deepEqual([...wrong], []);
  assert.ok(entries > FIGURES.length, 'the legends were not recognised');
});

test('a label has the same colour in every timeline', () => {
  const known = new Map();
  const hasTimeline = ({ film }) => film.lesson.views.some(({ name }) => name === 'timeline');

  for (const { id, pictures } of FIGURES.filter(hasTimeline)) {
    for (const { text, colour } of pictures.flatMap(legendOf)) {
      assert.equal(colour, known.get(text) ?? colour, `${id}: ${text}`);
      known.set(text, colour);
    }
  }

  assert.equal(known.get('primary'), colourOf(STATES.leader));
  assert.equal(known.get('v1'), colourOf(IDENTITIES[0]));
});

test('no server is a circle', () => {
  const covers = (disc, { x, y, w, h }) =>
    Math.hypot(x + w / 2 - disc.x, y + h / 2 - disc.y) < 1 && 2 * disc.r >= Math.min(w, h);
  const hasRoundServer = ({ shapes, places }) => {
    const servers = places.filter(({ node }) => node !== undefined);
    return shapes.some(shape => shape.op === 'disc' && servers.some(it => covers(shape, it)));
  };

  const wrong = FIGURES.filter(({ pictures }) => pictures.some(hasRoundServer));
  assert.deepEqual(wrong.map(({ id }) => id), []);
});

test("a figure uses only the theme's colours, and has each colour that its narration names", () => {
  const wrong = [];

  for (const { id, film, pictures } of FIGURES) {
    const shapes = pictures.flatMap(it => it.shapes);
    const used = new Set(shapes.flatMap(({ fill, stroke }) => [fill, stroke]).filter(Boolean));
    wrong.push(...[...used].filter(it => !THEME[it]).map(it => `${id} uses "${it}"`));

    const texts = [...film.paragraphs, ...shapes].map(({ text = '' }) => text.toLowerCase());
    const words = new Set(texts.join(' ').split(/\W+/));
    for (const [word, names] of Object.entries(COLOUR_WORDS)) {
      if (words.has(word) && !names.some(it => used.has(it))) wrong.push(`${id} says "${word}"`);
    }
  }

  assert.deepEqual(wrong, []);
});

test('no identity has the colour of a state', () => {
  const ofStates = Object.values(STATES).flatMap(({ fill, stroke }) => [fill, stroke]);
  const shared = IDENTITIES.flatMap(Object.values).filter(it => ofStates.includes(it));

  assert.deepEqual(shared, []);
});

test("the figures' sources have no colours of their own", () => {
  // A coin is gold in both themes.
  const exempt = ['widgets/coin/style.css'];
  const sources = readdirSync(WEB, { recursive: true })
    .filter(file => /^(stage|chat|widgets|scaling|tickets)\/.*\.(js|css)$/.test(file))
    .filter(file => !exempt.includes(file));
  const hasColour = file => /#[\da-f]{6}\b|\b(rgb|hsl)a?\(/i.test(readFileSync(new URL(file, WEB)));

  assert.ok(sources.length > 0);
  assert.deepEqual(sources.filter(hasColour), []);
});
