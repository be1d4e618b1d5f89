/** Shows how the odds of a theft depend on the thief's share of the work and on confirmations. */
import { fill, h } from '../../dom.js';
import { Status, button, card, row, svg } from '../frame.js';
import { Goal } from '../goal.js';
import { countedOdds, paperOdds, runRaces } from './model.js';

const RACES = 1000;
const RACES_PER_ROW = 40;
const MAX_CONFIRMATIONS = 12;
const ACCEPTABLE_RISK = 0.001;

/** @type {(odds: number) => string} */
const percent = odds => (odds < 1e-6 ? '<0.0001%' : `${Number((odds * 100).toPrecision(3))}%`);

export function mount() {
  let seed = 1;
  const goal = new Goal('odds',
    'Now you run the shop. Get the risk below 0.1%, then try a stronger thief.');
  const status = new Status(),
    charts = h('div', { className: 'charts' }),
    shareInput = h('input', { type: 'range', name: 'share', min: 5, max: 60, step: 5, value: 10 }),
    waitInput = h('input', { type: 'range', name: 'wait', min: 1, max: MAX_CONFIRMATIONS }),
    [shareText, waitText] = [h('b', null), h('b', null)];
  waitInput.value = '1';

  function draw() {
    const [share, confirmations] = [shareInput.valueAsNumber / 100, waitInput.valueAsNumber],
      odds = countedOdds(share, confirmations),
      isSafe = odds < ACCEPTABLE_RISK;
    fill(shareText, percent(share));
    fill(waitText, waitInput.value);
    status.show([
      h('b', null, `${isSafe ? 'Safe enough' : 'Too risky'}: ${percent(odds)} of thefts succeed. `),
      share < 0.5
        ? `The Bitcoin paper estimates ${percent(paperOdds(share, confirmations))}. ` +
          `You wait about ${confirmations * 10} minutes at Bitcoin's usual pace.`
        : 'With half the work or more, a thief who never gives up always catches up.',
    ], isSafe ? 'good' : 'bad');
    goal.check(isSafe);
    fill(charts,
      drawBars(share, confirmations), drawRaces(runRaces(share, confirmations, RACES, seed)));
  }

  draw();
  return card('odds', 'How long should the shop wait?',
    goal,
    h('div', { className: 'sliders', oninput: draw },
      h('label', null, "Thief's share of the work: ", shareText, shareInput),
      h('label', null, 'Confirmations: ', waitText, waitInput)),
    status.element,
    charts,
    row(button('Race again', () => {
      seed++;
      draw();
    })));
}

/** @type {(share: number, chosen: number) => HTMLElement} */
function drawBars(share, chosen) {
  const odds = Array.from({ length: MAX_CONFIRMATIONS }, (_, i) => countedOdds(share, i + 1));
  return h('div', null,
    h('p', { className: 'muted' }, 'Calculated risk, by number of confirmations'),
    svg('svg', { viewBox: '0 0 320 200', role: 'img', 'aria-label': odds.map(percent).join(', ') },
      odds.map((value, i) => svg('g', { transform: `translate(24 ${i * 16.5 + 2})` },
        svg('text', { x: -6, y: 11, 'text-anchor': 'end' }, String(i + 1)),
        svg('rect', {
          width: 1 + value * 245, height: 13, class: i + 1 === chosen ? 'chosen' : '',
        }),
        svg('text', { x: 6 + value * 245, y: 11, 'font-weight': i + 1 === chosen ? 700 : 400 },
          percent(value))))));
}

/** @param {boolean[]} races */
function drawRaces(races) {
  const wins = races.filter(Boolean).length;
  return h('div', { className: 'races' },
    h('p', { className: 'muted' }, `The thief won ${wins} of ${RACES} simulated races`),
    svg('svg', { viewBox: '0 0 320 200', 'aria-hidden': true },
      races.map((isWon, i) => svg('circle', {
        cx: 4 + 8 * (i % RACES_PER_ROW),
        cy: 4 + 8 * Math.floor(i / RACES_PER_ROW),
        r: isWon ? 3.5 : 2,
        class: isWon ? 'won' : null,
      }))));
}
