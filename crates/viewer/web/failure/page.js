/**
 * An exercise's failure, drawn in its lesson's figure. It plays the saved trace instead of running
 * the node again, so it still shows the failure after the learner has changed their code.
 */
import { api, get, refusal } from '../api.js';
import { fill, h, set } from '../dom.js';
import { mainControls } from '../stage/controls.js';
import { Gestures } from '../stage/gestures.js';
import { Player } from '../stage/player.js';
import { loadViews, scenery } from '../stage/scenery.js';
import { screen } from '../stage/screen.js';
import { staged } from '../stage/shell.js';
import { instant, visible } from '../words.js';
import { failureFilm, findingInWords, playbackSpeed } from './film.js';

/** @typedef {{ lesson: string, address: string, headers: [string, string][] }} LessonFigure */

/** Any width at which a picture shows its names in full. */
const WIDTH = 900;

const run = location.pathname.split('/')[2];
const diagram = `/runs/${run}/diagram`;

/** @type {(path: string) => Promise<any>} */
const json = async path => (await get(path)).json();

async function load() {
  const [figure, trace, explanations] = await Promise.all([
    json(`${api()}/figure`),
    get(`${api()}/trace`).then(response => response.arrayBuffer()),
    json('/api/v1/findings'),
  ]);

  const film = failureFilm(trace, figure.headers);
  await loadViews(film);

  const title = `Your ${visible(film.run.trace.about.program, 40)} failure`;
  const piece = { id: `run/${run}`, title, node: '', bugs: [], plant: null, source: null };
  const player = new Player(null, piece, null, { moves: [], until: 0 }, film);
  player.speed = playbackSpeed(film);
  player.seek(film.header.end);

  document.title = `${title} – splitbrain`;
  return [
    h('header', null, h('h1', null, title), h('a', { href: '/' }, 'Runs')),
    h(
      'main',
      { className: 'failure' },
      links(figure),
      staged(player, frame(player, explanations)),
      original(film),
    ),
  ];
}

/** @type {(figure: LessonFigure) => HTMLElement} */
function links({ lesson, address }) {
  return h(
    'nav',
    { 'aria-label': 'More about this run' },
    h('a', { href: address }, `Lesson: ${lesson}`),
    h('a', { href: diagram }, 'Full diagram'),
    h('a', { href: `/stage.html#piece=run/${run}` }, 'Try your code in the playground'),
  );
}

/** @type {(player: Player, explanations: Record<string, string>) => HTMLElement} */
function frame(player, explanations) {
  const id = player.film.finding?.id ?? '';
  const help =
    Object.hasOwn(explanations, id) && h('a', { href: explanations[id] }, 'What does this mean?');

  return h(
    'div',
    { className: 'frame' },
    h('p', { className: 'finding' }, `✗ ${findingInWords(player.film)}. `, help),
    screen(player, new Gestures(player)),
    h('div', { className: 'bar' }, mainControls(player), timeSlider(player)),
  );
}

/** @type {(player: Player) => HTMLElement[]} */
function timeSlider(player) {
  const { begin, header, isStepped } = player.film;
  const clock = h('span', { className: 'quiet' });
  const slider = h('input', {
    type: 'range',
    min: begin,
    max: header.end,
    step: 'any',
    'aria-label': 'Time',
    oninput: () => player.seek(slider.valueAsNumber),
  });

  player.listeners.push(() => {
    const text = instant(isStepped ? 'none' : 'virtual', Math.floor(player.time / 1e6) * 1e6);
    set(slider, 'valueAsNumber', player.time);
    set(slider, 'ariaValueText', text);
    set(clock, 'textContent', text);
  });
  return [slider, clock];
}

/** Connects the figure's names with those in the terminal. @type {(film: Film) => HTMLElement} */
function original(film) {
  const { finding, lesson, header } = film;
  const { shapes } = scenery(film, WIDTH).draw(header.end);
  const drawn = shapes.map(shape => ('text' in shape ? shape.text : '')).join(' ');

  // The terminal's timeline has more servers and clients than its finding mentions.
  const ids = film.run.trace.lanes.map(lane => lane.name).filter(name => /^[cn]\d+$/.test(name));
  const renamed = ids.filter(id => lesson.words(id) !== id && drawn.includes(lesson.words(id)));
  const pairs = renamed.map(id => `${id} is ${lesson.words(id)}`);

  const mentioned = finding?.sentence.match(/\bc\d+\b/g) ?? [];
  const client = [...mentioned, ...ids].find(id => id.startsWith('c') && !renamed.includes(id));

  return h(
    'p',
    { className: 'glossary' },
    `The terminal reports ${visible(`${finding?.id}: ${finding?.sentence}`, 600)}.`,
    pairs.length > 0 && ` Here, ${pairs.join(', ')}.`,
    client && ` Names such as ${client} are the clients that send the test's requests.`,
  );
}

// Only the diagram has addresses for its events and moments.
if (location.hash || location.search) {
  location.replace(diagram + location.search + location.hash);
} else {
  load()
    .catch(why =>
      h('main', null, h('p', null, refusal(why)), h('a', { href: diagram }, 'Full diagram')),
    )
    .then(content => {
      fill(document.body, content);
      document.documentElement.dataset.ready = 'true';
    });
}
