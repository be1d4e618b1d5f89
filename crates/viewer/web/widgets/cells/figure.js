/** A figure in which the reader splits a fleet into cells, and sees how far accidents spread. */
import { fill, h } from '../../dom.js';
import { Status, card, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Scene, picker } from '../scene.js';
import { HEIGHT, drawAccident } from './drawing.js';
import { POISONOUS_TENANT, breakRouter, build, sendPoison, shipBadMigration } from './model.js';
import { TARGET, describeCost, narrate } from './narration.js';

/**
 * @import { Fleet } from './model.js'
 * @import { Accident } from './narration.js'
 * @typedef {{ cellCount: number, inWaves: boolean, accident: Accident }} Setup
 */

/** @type {[number, string][]} */
const SIZES = [[1, '1 cell'], [3, '3 cells'], [6, '6 cells']];
/** @type {[Accident, string][]} */
const LABELS = [
  ['poison', 'Poison request'], ['migration', 'Bad migration'], ['router', 'Router bug'],
];
/** @type {Record<Accident, (fleet: Fleet, inWaves: boolean) => Fleet[]>} */
const ACCIDENTS = {
  none: fleet => [fleet],
  poison: fleet => sendPoison(fleet, POISONOUS_TENANT),
  migration: shipBadMigration,
  router: breakRouter,
};

export function mount() {
  /** @type {Setup} */
  const setup = { cellCount: 1, inWaves: false, accident: 'none' };
  const scene = new Scene(HEIGHT);
  const goal = new Goal('cells', `Your goal: limit an accident to ${TARGET} tenants.`);
  const status = new Status();
  const cost = h('p', { className: 'muted' });

  /** @param {Partial<Setup>} change */
  function update(change) {
    const { cellCount, inWaves, accident } = Object.assign(setup, change);
    const states = ACCIDENTS[accident](build(cellCount), inWaves);
    const steps = states.length - 1;
    fill(cost, describeCost(states[0], inWaves));

    const [text, tone] = narrate(accident, states[steps]);
    status.show(text, tone);
    goal.check(tone === 'good');

    scene.show('Tenants, the router that they share, and the servers and database of each cell',
      (width, progress) => drawAccident(states, width, progress), 800 * Math.sqrt(steps));
  }

  const waves = toggle('Deploy in waves', setup.inWaves, inWaves => update({ inWaves }));
  const accidents = picker('Accident', LABELS, setup.accident, accident => update({ accident }));
  const [, ...laterAccidents] = accidents.children;
  for (const control of [waves, ...laterAccidents]) {
    control.setAttribute('data-from', 'the-blast-radius');
  }

  update({});
  return card('cells', 'Contain the damage',
    goal,
    row(
      picker('Number of cells', SIZES, setup.cellCount, cellCount => update({ cellCount })),
      waves),
    scene.element,
    cost,
    accidents,
    status.element);
}
