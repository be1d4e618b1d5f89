/** The last scene: the reader makes any moves, and each part of the drawing links to its lesson. */
import { h, set } from '../dom.js';
import { ALICE, BOB, CROWD, LIMA, MS, NAMES, PARIS, TOKYO, nodeId, tell } from './cast.js';
import { cover, placed } from './controls.js';
import { isCut, linksOf } from './draw-servers.js';
import { filmScene } from './films.js';
import { edge, lineBetween } from './layout.js';
import { SANDBOX, SANDBOX_START_MS } from './scenes.js';
import { seatsOf } from './snapshot.js';

/** After each move, the run goes on for long enough to elect a leader and serve a retry. */
const TURN_MS = 900;
/** Every move replays the whole run, so a long one starts over. */
const MOVES_MAX = 60;
const LOOK = { ...SANDBOX, hasCrowd: true };

/**
 * Each lesson's link, by its text: its centre, and the part that it points to. The leader can be
 * any server, and some links move to make room for Lima's queue.
 * @type {Record<string, Coordinates & {
 *   to?: (leader: Footprint, centre: Coordinates) => Coordinates, nearLima?: Coordinates }>}
 */
const LABELS = {
  'Lamport clock': { x: 58, y: 12 },
  Log: { x: 292, y: 34, to: () => ({ x: 236, y: 50 }) },
  Term: { x: 338, y: 108, to: () => ({ x: 338, y: 142 }) },
  Leader: { x: 183, y: 132, to: edge, nearLima: { x: 62, y: 56 } },
  Majority: { x: 183, y: 166 },
  Copy: { x: 183, y: 232 },
  Queue: {
    x: 183,
    y: 274,
    to: ({ x, y, h: height }) => ({ x, y: y + height / 2 + 15 }),
    nearLima: { x: 202, y: 116 },
  },
  Retry: { x: 26, y: 280 },
  'Request ID': { x: 322, y: 278 },
};

/** @typedef {{ cue: Cue, describe: (state: Snapshot) => { label: string, step: string } }} Toy */

/** @param {SceneStage} stage */
export async function openSandbox(stage) {
  const { picture, send, signal, text } = stage;
  const first = await filmScene(send, SANDBOX);
  signal.throwIfAborted();
  picture.show(first, first.header.end, LOOK);

  const run = new Run(stage);
  const toys = allToys().map(toy => {
    const onclick = () => picture.state && run.move(toy.describe(picture.state).step);
    const className = toy.cue.link ? 'toy scissors' : 'toy';
    return { toy, button: cover(picture.boxOf(toy.cue), { className, onclick }) };
  });
  const labels = text.links.map(link => {
    const { to, nearLima, ...usual } = LABELS[link.textContent ?? ''];
    return { link, usual, nearLima, to, line: h('div', { className: 'pointer' }) };
  });

  picture.onDraw = state => {
    for (const { toy, button } of toys) set(button, 'title', toy.describe(state).label);

    const leader = state.servers.findLast(({ role }) => role === 'leader');
    const box = leader && picture.boxOf({ node: leader.node });
    for (const { link, usual, nearLima, to, line } of labels) {
      const centre = (leader?.node === LIMA && nearLima) || usual;
      placed(link, centre);
      line.hidden = !box || !to;
      if (box && to) placed(line, lineBetween(centre, to(box, centre)));
    }
  };
  picture.show(first, first.header.end, LOOK);
  picture.offer(
    ...labels.map(({ line }) => line),
    ...toys.map(({ button }) => button),
    ...labels.map(({ link }) => link),
  );
  stage.finish();
}

/** The reader's moves so far. */
class Run {
  /** @type {string[]} */
  #steps = [];
  #lastMoveMs = SANDBOX_START_MS;

  /** @param {SceneStage} stage */
  constructor(stage) {
    this.stage = stage;
  }

  /** @param {string} step */
  async move(step) {
    const { picture, send, signal } = this.stage;
    if (this.#steps.length >= MOVES_MAX) return this.stage.restart();

    const nowMs = Math.max(Math.ceil(picture.time / MS), this.#lastMoveMs + 1);
    this.#steps.push(`wait ${nowMs - this.#lastMoveMs}ms; ${step}`);
    this.#lastMoveMs = nowMs;

    const steps = [...this.#steps, `wait ${TURN_MS}ms`].join('; ');
    const film = await filmScene(send, { ...SANDBOX, steps });
    if (signal.aborted) return;

    picture.show(film, film.header.moved ?? 0, LOOK);
    if ((await picture.playTo(film.header.end)) && hasTriedTwice(picture.state)) {
      this.stage.say('result', this.stage.text.outcome);
    }
  }
}

/** Whether the shop has turned down an order for a seat that was sold. @param {Snapshot} [state] */
function hasTriedTwice(state) {
  const lines = state?.customers.flatMap(customer => customer.lines) ?? [];
  return lines.some(({ outcome }) => outcome === 'taken' || outcome === 'owned');
}

/** @returns {Toy[]} */
function allToys() {
  const links = linksOf(SANDBOX.servers);
  const servers = [...new Set(links.flat())];
  const crowd = { label: 'Let the crowd in', step: tell(CROWD, 'arrive') };

  return [
    customerToy(ALICE, PARIS),
    customerToy(BOB, TOKYO),
    { cue: { node: CROWD }, describe: () => crowd },
    ...servers.map(serverToy),
    ...links.map(link => linkToy(link, links)),
  ];
}

/** @type {(node: number, server: number) => Toy} */
function customerToy(node, server) {
  /** @type {Toy['describe']} */
  const describe = ({ customers }) => {
    const hasSeat = seatsOf(customers[node]).has('2');
    return {
      label: `${NAMES[node]} ${hasSeat ? 'returns' : 'buys'} seat 2`,
      step: tell(node, `${hasSeat ? 'refund' : 'buy'} 2 at ${nodeId(server)}`),
    };
  };
  return { cue: { node }, describe };
}

/** @type {(node: number) => Toy} */
function serverToy(node) {
  /** @type {Toy['describe']} */
  const describe = ({ servers }) => {
    const { isDown } = servers[node - PARIS];
    return {
      label: `${isDown ? 'Restart' : 'Crash'} ${NAMES[node]}`,
      step: `${isDown ? 'start' : 'crash'} ${nodeId(node)}`,
    };
  };
  return { cue: { node }, describe };
}

/** @type {(link: [number, number], all: [number, number][]) => Toy} */
function linkToy(link, all) {
  const name = link.map(node => NAMES[node]).join('–');
  /** @param {[number, number]} pair */
  const cut = pair => `cut ${pair.map(nodeId).join(' | ')}`;

  /** @type {Toy['describe']} */
  const describe = state => {
    if (!isCut(state, link)) return { label: `Cut ${name}`, step: cut(link) };

    // A script can only heal all links at once.
    const others = all.filter(other => other !== link && isCut(state, other));
    return { label: `Repair ${name}`, step: ['heal', ...others.map(cut)].join('; ') };
  };
  return { cue: { link }, describe };
}
