/** The whole picture of the stage: the views that its script names, one below the other. */
import { Sheet } from '../sheet.js';
import { eventAt, nameOf, status } from './film.js';
import { Memory } from './memory.js';
import { people } from './views/captions.js';
import { stack } from './views/marks.js';
import { cluster, ring, shapes } from './views/ring.js';

/** @typedef {(setting: Setting) => Drawing} Maker */

/** The views that are loaded. @type {Record<string, Maker>} */
const views = { cluster, ring, people, shapes };
/**
 * The others are much of the stage's code, and a piece needs few of them.
 * @type {Record<string, () => Promise<Maker>>}
 */
const LOADERS = {
  sequence: async () => (await import('./views/sequence.js')).sequence,
  operations: async () => (await import('./views/operations.js')).operations,
  transactions: async () => (await import('./views/transactions.js')).transactions,
  quorums: async () => (await import('./views/quorums.js')).quorums,
  events: async () => (await import('./views/events.js')).events,
  chat: async () => (await import('./views/chat.js')).chat,
  timeline: async () => (await import('./views/timeline.js')).timeline,
  cards: async () => (await import('./views/cards.js')).cards,
  rows: async () => (await import('./views/rows.js')).rows,
  triangle: async () => (await import('./views/triangle.js')).triangle,
  'one-server': async () => (await import('./views/one-server.js')).oneServer,
  'hash-ring': async () => (await import('./views/hash-ring.js')).hashRing,
  'merkle-trees': async () => (await import('./views/trees.js')).merkleTrees,
  'prefix-tree': async () => (await import('./views/trees.js')).prefixTree,
  storage: async () => (await import('./views/storage.js')).storage,
  votes: async () => (await import('./views/votes.js')).votes,
  duel: async () => (await import('./views/duel.js')).duel,
  controllers: async () => (await import('./views/controllers.js')).controllers,
  'hot-key': async () => (await import('./views/hot-key.js')).hotKey,
  'moving-shard': async () => (await import('./views/moving-shard.js')).movingShard,
  shuffle: async () => (await import('./views/shuffle.js')).shuffle,
  'all-reduce': async () => (await import('./views/all-reduce.js')).allReduce,
  window: async () => (await import('./views/window.js')).slidingWindow,
};
/** @type {typeof import('./views/under-load.js').underLoad} */
let underLoad;

/**
 * Loads what `scenery` needs for a film: the views of its script, or `view` in their place.
 * @type {(film: Film, view?: string) => Promise<void>}
 */
export async function loadViews({ header, lesson }, view) {
  const names = view ? [view] : lesson.views.map(({ name }) => name);
  const wanted = names.filter(name => Object.hasOwn(LOADERS, name));
  await Promise.all(wanted.map(async name => (views[name] ??= await LOADERS[name]())));
  if (header.load) ({ underLoad } = await import('./views/under-load.js'));
}

/** @type {(film: Film) => boolean} */
const hasTransactions = ({ calls }) => calls.some(({ asked }) => /^(r|w|append) \w+/.test(asked));

/**
 * The views that fit a film, whatever its script says, each with its arguments.
 * @type {(film: Film) => Lesson['views']}
 */
export function fitting(film) {
  const { shape, nodes } = film.states,
    isSmall = nodes <= 7;
  /** @type {(...kinds: string[]) => string[]} */
  const of = (...kinds) =>
    [...shape]
      .filter(([, parts]) =>
        parts.some(({ values }) => values.some(it => it && kinds.includes(it.kind))),
      )
      .map(([name]) => name);
  const [values, rings] = [of('value', 'table'), of('ring')];
  const levels = of('table').filter(it => /^level \d$/.test(it));
  /** @type {[string, unknown, string[]?][]} */
  const all = [
    ['cluster', true],
    ['sequence', isSmall, ['role', ...values]],
    ['operations', film.calls.length],
    ['timeline', isSmall],
    ['events', isSmall, of('clock')],
    ['chat', isSmall && film.run.trace.about.workload === 'chat'],
    ['cards', nodes <= 4, values],
    ['rows', isSmall && of('log').length, ['term', ...of('log')]],
    ['quorums', isSmall && film.calls.length, of('table')],
    ['transactions', hasTransactions(film)],
    ['hash-ring', rings.length === 2, rings],
    ['prefix-tree', rings.length === 1, [...rings, 'values']],
    ['merkle-trees', levels.length && nodes <= 3, ['root', 'known', ...levels]],
    ['window', shape.has('window') && shape.has('behind a gap')],
  ];
  return film.header.load
    ? []
    : all.flatMap(([name, fits, args = []]) => (fits ? [{ name, args }] : []));
}

/** The names of nodes and people, as a text may have them. @type {(film: Film) => RegExp} */
export function namesIn(film) {
  const nodes = Array.from({ length: film.states.nodes }, (_, node) => nameOf(film, node));
  const all = [...new Set([...nodes, ...film.calls.map(({ who }) => who)])].filter(
    it => it !== 'you',
  );
  return new RegExp(`\\b(${all.map(it => it.replace(/\W/g, '\\$&')).join('|') || '$^'})\\b`, 'g');
}

/**
 * `view` takes the place of the script's views. `loadViews` must have loaded them.
 * @type {(film: Film, width: number, options?: { memory?: Memory, view?: string, isWhole?: boolean
 * })
 * => Scenery}
 */
export function scenery(
  film,
  width,
  { memory = new Memory().add(film), view, isWhole = false } = {},
) {
  const {
      lesson,
      header: { load },
    } = film,
    setting = { film, width, args: [], memory, isWhole };
  const wanted = view ? fitting(film).filter(({ name }) => name === view) : lesson.views;
  const parts = wanted.map(({ name, args }) => {
    if (!Object.hasOwn(views, name)) throw new Error(`there is no view "${name}"`);
    return views[name]({ ...setting, args });
  });
  const whole = parts.length ? stack(parts) : load ? underLoad(setting, load) : cluster(setting);
  const names = namesIn(film),
    height = whole.height + 4;
  return {
    width,
    height,
    draw(time, { chosen = [], marks = new Map(), paragraph } = {}) {
      const sheet = new Sheet(),
        event = eventAt(film, time);
      const from = paragraph?.from ?? Math.max(film.begin, time - (load ? 1 : 12) * film.beat);
      /** @type {Now} */
      const now = {
        time,
        event,
        from,
        chosen,
        marks,
        places: [],
        since: eventAt(film, from),
        named: new Set(paragraph && lesson.words(paragraph.text).match(names)),
        isDown: node => status(film, node, event).isDown,
      };
      whole.draw(sheet, now);
      return { shapes: sheet.shapes(), width, height, places: now.places };
    },
  };
}
