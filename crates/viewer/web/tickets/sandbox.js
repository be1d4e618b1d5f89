/** The last scene: the reader makes any moves, and each part of the drawing links to its lesson. */
import { set } from '../dom.js';
import { ALICE, BOB, CROWD, MS, NAMES, PARIS, TOKYO, nodeId, tell } from './cast.js';
import { cover, placed } from './controls.js';
import { isCut, linksOf } from './draw-servers.js';
import { filmScene } from './films.js';
import { SANDBOX } from './scenes.js';
import { seatsOf } from './snapshot.js';

/** After each move, the run goes on for long enough to elect a leader and serve a retry. */
const TURN_MS = 900;
/** Every move replays the whole run, so a long one starts over. */
const MOVES_MAX = 60;
const LOOK = { ...SANDBOX, hasCrowd: true };

/** The centre of each lesson's link, by its text. @type {Record<string, Coordinates>} */
const LABELS = {
  'Lamport clock': { x: 56, y: 14 },
  Term: { x: 270, y: 14 },
  Log: { x: 275, y: 62 },
  Leader: { x: 36, y: 100 },
  Majority: { x: 183, y: 146 },
  Copy: { x: 183, y: 226 },
  Queue: { x: 100, y: 258 },
  Retry: { x: 26, y: 278 },
  'Request ID': { x: 318, y: 272 },
};

/** @typedef {{ cue: Cue, describe: (state: Snapshot) => { label: string, step: string } }} Toy */

/** @param {SceneStage} stage */
export async function openSandbox(stage) {
  const { picture, send, signal, text } = stage;
  const first = await filmScene(send, { ...SANDBOX, steps: 'wait 30ms' });
  signal.throwIfAborted();
  picture.show(first, first.header.end, LOOK);

  const run = new Run(stage);
  const toys = allToys().map(toy => {
    const onclick = () => picture.state && run.move(toy.describe(picture.state).step);
    const className = toy.cue.link ? 'toy scissors' : 'toy';
    return { toy, button: cover(picture.boxOf(toy.cue), { className, onclick }) };
  });
  const links = text.links.map(link => placed(link, { ...LABELS[link.textContent ?? ''] }));

  picture.onDraw = () => {
    for (const { toy, button } of toys) {
      if (picture.state) set(button, 'title', toy.describe(picture.state).label);
    }
  };
  picture.onDraw();
  picture.offer(...toys.map(({ button }) => button), ...links);
  stage.finish();
}

/** The reader's moves so far. */
class Run {
  /** @type {string[]} */
  #steps = [];
  #lastMoveMs = 0;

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
    await picture.playTo(film.header.end);
  }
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
    const hasSeat = seatsOf(customers[node]).size > 0;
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
