/** Works out what each machine is doing at one moment of a run. */
import { GROUPS } from './layout.js';
import { SECOND } from './numbers.js';

const FAILOVER = SECOND;

/**
 * @typedef {object} Status
 * @property {number | null} load A percentage, or null if there is no measurement.
 * @property {string} resource The busiest resource, or '' if the machine is idle.
 * @property {number} queue
 * @property {boolean} isDown
 * @property {'' | 'primary' | 'replica' | 'taking over' | 'promoted'} role
 */

/** @type {(board: Scaling.Board, report: Scaling.Report | null, time: number) => Status[]} */
export function statuses({ machines }, report, time) {
  const crashes = machines.map((_, index) =>
    report?.events.find(event => event.machines.includes(index) && event.at <= time));
  /** @type {(index: number) => Status['role']} */
  const roleOf = index => {
    const candidates = machines.flatMap(({ tier, region, shard }, other) =>
      tier === 'database' && !region && shard === machines[index].shard ? [other] : []);
    if (index === candidates[0]) return 'primary';
    if (index !== candidates.find(other => !crashes[other])) return 'replica';
    const { at = 0, until = 0 } = crashes[candidates[0]] ?? {};
    return time < Math.min(until, at + FAILOVER) ? 'taking over' : 'promoted';
  };
  return machines.map(({ tier }, index) => {
    const usage = crashes[index] ? undefined : report?.usage[index],
      position = time / (report?.interval ?? 1),
      // A service that nothing limits would always show 0%.
      hasLoad = GROUPS.includes(tier) || usage?.load.some(Boolean);
    return {
      load: usage && hasLoad ? interpolate(usage.load, position) : null,
      resource: usage?.resource[Math.min(usage.resource.length - 1, Math.floor(position))] ?? '',
      queue: usage ? interpolate(usage.queue, position) : 0,
      isDown: Boolean(crashes[index]),
      role: tier === 'database' ? roleOf(index) : '',
    };
  });
}

/** Each value belongs to its interval's middle. @type {(values: number[], at: number) => number} */
function interpolate(values, position) {
  const at = Math.max(0, Math.min(values.length - 1, position - 0.5)),
    [before = 0, after = before] = values.slice(Math.floor(at), Math.floor(at) + 2);
  return before + (after - before) * (at % 1);
}
