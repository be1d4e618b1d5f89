/** Explains how far an accident spread, and what the design costs. */
import { TENANTS, planWaves, serverCount, tenantsDown } from './model.js';

/**
 * @import { Fleet } from './model.js'
 * @typedef {'none' | 'poison' | 'migration' | 'router'} Accident
 */

/** The most tenants that an accident may take down. */
export const TARGET = 8;

/** @type {(number: number, noun: string) => string} */
const count = (number, noun) => `${number} ${noun}${number === 1 ? '' : 's'}`;

/** @param {Fleet} fleet @param {boolean} inWaves */
export function describeCost(fleet, inWaves) {
  const cellCount = fleet.cells.length;
  const waves = planWaves(cellCount, inWaves).length;
  return `You run ${count(serverCount(fleet), 'server')} and ${count(cellCount, 'database')}, `
    + `and a good release takes ${count(waves, 'wave')}.`;
}

/** @param {Accident} accident @param {Fleet} fleet @returns {[string, '' | 'good' | 'bad']} */
export function narrate(accident, fleet) {
  if (accident === 'none') {
    return ['Every cell runs in two regions, with a spare server in each. Cause an accident.', ''];
  }
  const down = tenantsDown(fleet).length;
  const damage = down === TENANTS ? `All ${TENANTS} tenants are down.`
    : `${down} of ${TENANTS} tenants are down.`;
  return [`${damage} ${explain(accident, fleet)}`, down <= TARGET ? 'good' : 'bad'];
}

/** @param {Accident} accident @param {Fleet} fleet */
function explain(accident, { cells }) {
  if (accident === 'router') {
    return 'Every request passes through the router, so no number of cells can contain this one.';
  }
  if (accident === 'poison') {
    const spread = 'One tenant’s request crashed a server, and its retries crashed';
    return cells.length === 1 ? `${spread} all the others, in both regions.`
      : `${spread} the rest of that cell. The router never sends it to another.`;
  }
  if (cells.length === 1) {
    return 'The migration broke the only database, and replication copied it to the other region.';
  }
  return cells.some(cell => cell.isDatabaseUp)
    ? 'The first wave broke one cell, and its errors stopped the release.'
    : 'Cells don’t help if the migration reaches all of them at once.';
}
