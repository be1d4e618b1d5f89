/** The playground's selected node or message, and the moves that are possible with it. */
import { fill, h, set } from '../dom.js';
import { visible } from '../words.js';
import { eventAt, firstWord, flying, nameOf, status, timers } from './film.js';
import { LIES, allBut, lose, named, requests } from './moves.js';

/** How many timers and messages of a node get a button. */
const BUTTONS = 3;

export class Choice {
  /** @type {number[]} */
  nodes = [];
  /** @type {Flight | undefined} */
  flight = undefined;
  /** What the next node is chosen for. @type {'' | 'link' | 'group'} */
  purpose = '';

  /** @param {Player} player */
  constructor(player) {
    this.player = player;
    // A slider can take nodes away.
    player.listeners.push(() => {
      if (this.nodes.some(node => node >= player.film.states.nodes))
        [this.nodes, this.purpose] = [[], ''];
    });
  }

  /** @param {number} node */
  node(node) {
    const { nodes, purpose, player } = this,
      isChosen = nodes.includes(node);
    this.flight = undefined;
    if (purpose === 'link' && !isChosen) {
      this.purpose = '';
      void player.move(`cut ${named(nodes)} | ${named([node])}`);
    } else if (purpose === 'group' && node !== nodes[0]) {
      this.nodes = isChosen ? nodes.filter(it => it !== node) : [...nodes, node];
    } else [this.nodes, this.purpose] = [[node], ''];
    player.pause();
  }

  /** @param {Flight | undefined} flight */
  message(flight) {
    [this.flight, this.nodes, this.purpose] = [flight, [], ''];
    this.player.pause();
  }

  /** @param {Choice['purpose']} purpose */
  begin(purpose) {
    [this.purpose, this.nodes] = [purpose, this.nodes.slice(0, 1)];
    this.player.pause();
  }
}

/**
 * A text, or a button with its move or its function.
 * @typedef {[text: string, act?: string | (() => void)]} Offer
 */

/**
 * A button for each node, and the moves with what is chosen.
 * @type {(player: Player, choice: Choice) => HTMLElement[]}
 */
export function actions(player, choice) {
  const nodes = h('div', { className: 'nodes', role: 'group', 'aria-label': 'Nodes' });
  const box = h('div', { className: 'actions', role: 'group', 'aria-label': 'Moves' });
  /** @type {Offer[]} */
  let all = [];
  let shown = '';
  /** @type {(nth: number) => void} */
  const act = nth => {
    const it = all[nth][1];
    if (typeof it === 'function') it();
    else if (it) void player.move(it);
  };
  player.listeners.push(() => {
    chooser(nodes, player, choice);
    all = offers(player, choice);
    const texts = all.map(([text]) => text).join('\n');
    if (texts === shown) return;
    shown = texts;
    const focused = [...box.children].findIndex(it => it === document.activeElement);
    fill(
      box,
      all.map(([text, it], nth) =>
        it ? h('button', { type: 'button', onclick: () => act(nth) }, text) : h('span', null, text),
      ),
    );
    const near = /** @type {HTMLElement[]} */ ([...box.children].slice(focused)).find(
      it => it.tagName !== 'SPAN',
    );
    if (focused >= 0) (near ?? nodes.querySelector('button'))?.focus({ preventScroll: true });
  });
  return [nodes, box];
}

/** @type {(box: HTMLElement, player: Player, choice: Choice) => void} */
function chooser(box, { film, time }, choice) {
  const all = Array.from({ length: film.states.nodes }, (_, node) => node);
  if (box.childElementCount !== all.length) {
    fill(
      box,
      all.map(node =>
        h('button', { type: 'button', className: 'node', onclick: () => choice.node(node) }),
      ),
    );
  }
  for (const node of all) {
    const { isDown, isPaused, role } = status(film, node, eventAt(film, time)),
      name = nameOf(film, node);
    const button = box.children[node],
      state = isDown ? 'down' : isPaused ? 'paused' : visible(role);
    set(button, 'textContent', name);
    set(button, 'ariaLabel', state ? `${name}, ${state}` : name);
    set(button, 'ariaPressed', `${choice.nodes.includes(node)}`);
  }
}

/** @type {(player: Player, choice: Choice) => Offer[]} */
export function offers(player, choice) {
  const { film, time, engine } = player,
    {
      nodes: [node],
      flight,
      purpose,
    } = choice;
  const { words } = film.lesson;
  if (!engine)
    return [['This run is a recording, so you cannot change it. Select a node to inspect it.']];
  if (film.lesson.isReadOnly) return [['This figure has no moves. Select a node to inspect it.']];
  const over = film.header.load ? 'The run is over' : 'All faults have ended';
  if (time >= (film.header.calm_from ?? Infinity))
    return [[`${over}. Rewind to make a change.`]];
  if (flight && flying(film, time).some(it => it.message === flight.message)) {
    const way = words(`${named([flight.from])} to ${named([flight.to])}`);
    return [...drop(player, flight, 'Drop'), [`${way}: ${visible(flight.text, 150)}`]];
  }
  if (node === undefined) {
    const more = film.isStepped ? ' In this run, a timer expires only when you fire it.' : '';
    const what = film.header.load ? 'a node' : 'a node or a message';
    return [[`Select ${what}, here or in the diagram, to act on it.${more}`]];
  }
  const others = allBut(film, choice.nodes);
  const cutOff = `cut ${named(choice.nodes)} | ${named(others)}`;
  /** @type {Offer} */
  const cancel = ['Cancel', () => choice.begin('')];
  if (purpose === 'link')
    return [[`Select the other end of the link from ${nameOf(film, node)}.`], cancel];
  if (purpose === 'group') {
    const cut = () => {
      choice.begin('');
      if (others.length) void player.move(cutOff);
    };
    return [['Select the other nodes in the group.'], ['Cut off the group', cut], cancel];
  }
  return ofNode(player, choice, node, others.length ? cutOff : '');
}

/** @type {(player: Player, choice: Choice, node: number, cutOff: string) => Offer[]} */
function ofNode(player, choice, node, cutOff) {
  const { film, time } = player,
    name = named([node]),
    isTimed = !film.isStepped;
  const { isDown, isPaused, isLying, part } = status(film, node, eventAt(film, time));
  if (isDown) return [['Restart', `start ${name}`]];
  const kinds = new Map(
    (film.header.load ? [] : timers(film, node, time))
      .reverse()
      .map(it => [firstWord(it.name), it.name]),
  );
  const coming = player.isPlaying ? [] : flying(film, time).filter(({ to }) => to === node);
  /** @type {(Offer | false | '' | undefined)[]} */
  const all = [
    ['Crash', `crash ${name}`],
    isTimed && (isPaused ? ['Resume', `resume ${name}`] : ['Freeze', `pause ${name}`]),
    cutOff && ['Cut off', cutOff],
    film.states.nodes > 2 && ['Cut off with…', () => choice.begin('group')],
    film.states.nodes > 2 && isTimed && ['Cut link…', () => choice.begin('link')],
    film.header.has_clocks && ['Clock +200ms', `skew ${name} +200ms`],
    isLying && ['Be honest', `honest ${name}`],
    ...(isTimed && film.header.can_lie && !isLying ? LIES : []).map(
      ([text, lie]) => /** @type {Offer} */ ([text, `lie ${name} ${lie}`]),
    ),
    ...(part?.is_asked === false ? [] : requests(film)).map(
      ([label, request]) => /** @type {Offer} */ ([`Ask: ${label}`, `ask ${name}: ${request}`]),
    ),
    ...[...kinds]
      .sort()
      .slice(0, BUTTONS)
      .map(
        ([kind, timer]) =>
          /** @type {Offer} */ ([`Fire timer ${visible(kind, 16)}`, `expire ${timer} of ${name}`]),
      ),
    ...coming
      .flatMap(it =>
        drop(player, it, `Drop from ${nameOf(film, it.from)}: ${visible(it.text, 22)}`),
      )
      .slice(0, BUTTONS),
  ];
  return all.flatMap(offer => (offer ? [offer] : []));
}

/** @type {(player: Player, flight: Flight, text: string) => Offer[]} */
const drop = (player, flight, text) => lose(player, flight).map(move => [text, move]);
