/** Names and explains each part of the picture, and finds the controls that belong to it. */

/** @type {Record<Scaling.Tier, { name: string, short: string, tiny?: string, about: string }>} */
export const TIERS = {
  users: { name: 'Users', short: 'Users', about: 'Every request starts and ends here.' },
  cdn: {
    name: 'CDN',
    short: 'CDN',
    about: 'A content delivery network keeps copies of files close to your users.',
  },
  balancer: {
    name: 'Load balancer',
    short: 'Balancer',
    about: 'It connects your site to the internet, and passes each request to a server.',
  },
  storage: {
    name: 'Object storage',
    short: 'Storage',
    tiny: 'S3',
    about: 'A service such as S3 stores files, so that your servers don’t have to.',
  },
  app: { name: 'App servers', short: 'App', about: 'These machines run your code.' },
  database: { name: 'Database', short: 'Database', about: 'PostgreSQL holds the site’s data.' },
  cache: { name: 'Redis cache', short: 'Redis', about: 'Redis keeps data in memory for fast reads.' },
  queue: { name: 'Job queue', short: 'Queue', about: 'Jobs wait here until a worker is free.' },
  worker: { name: 'Workers', short: 'Workers', about: 'They run queued jobs in the background.' },
};

const JOBS = ['queue', 'worker'];

/**
 * A queue is useless without workers, so the two count as one part.
 * @type {(one: string, other: string) => boolean}
 */
export const isSamePart = (one, other) =>
  one === other || (JOBS.includes(one) && JOBS.includes(other));

/** @type {(controls: Scaling.Control[], tier: Scaling.Tier) => Scaling.Control[]} */
export const controlsOf = (controls, tier) =>
  controls.filter(control => isSamePart(control.tier, tier));

/** @type {(it: Scaling.Control, design: Scaling.Design) => number} */
export const chosenIndex = ({ id, options }, design) =>
  Math.max(0, options.findIndex(option => option.value === design[id]));
