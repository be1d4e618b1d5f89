/** Builds the moves that the reader can make, in the syntax of a figure script. */
import { visible } from '../words.js';
import { cuts, eventAt, firstWord, nameOf, status, timers } from './film.js';
import { listed } from './lesson.js';

/** The ways to lie, each with the word for it in a move. */
export const LIES = [
  ['Lie: be silent', 'silence'],
  ['Lie: forge', 'forgery'],
  ['Lie: equivocate', 'equivocation'],
];

/** @type {(nodes: number[]) => string} */
export const named = nodes => nodes.map(node => `n${node + 1}`).join(' ');

/** @type {(film: Film, nodes: number[]) => number[]} */
export const allBut = (film, nodes) =>
  [...Array(film.states.nodes).keys()].filter(node => !nodes.includes(node));

/** Whether any link is cut now. @type {(player: Player) => boolean} */
export const isCut = ({ film, time }) => cuts(film, eventAt(film, time)).size > 0;

/** Whether every link between two groups is cut. @type {(player: Player, of: Sides) => boolean} */
export function isSeparated({ film, time }, [one, other]) {
  const all = cuts(film, eventAt(film, time));
  return one.every(a => other.every(b => all.has(`${a} ${b}`) || all.has(`${b} ${a}`)));
}

/** @type {(sides: Sides) => string} */
export const cut = ([one, other]) => `cut ${named(one)} | ${named(other)}`;

/**
 * Repairs the links between two groups. The simulator can only heal the whole network, so the
 * other broken links are cut again at the same instant.
 * @type {(player: Player, sides: Sides) => string[]}
 */
export function repair({ film, time }, [one, other]) {
  const all = cuts(film, eventAt(film, time));
  for (const a of one) for (const b of other) [`${a} ${b}`, `${b} ${a}`].map(it => all.delete(it));
  const again = [...all].flatMap(link => {
    const [from, to] = link.split(' ').map(Number);
    if (!all.has(`${to} ${from}`)) return `cut ${named([from])} -> ${named([to])}`;
    return from < to ? cut([[from], [to]]) : [];
  });
  return ['heal', ...again];
}

/** Drops a message, unless it's already lost. @type {(player: Player, it: Flight) => string[]} */
export function lose({ film, time }, { from, to, message }) {
  const older = film.flights
    .filter(it => it.from === from && it.to === to && it.sent <= time && time < it.ends)
    .findIndex(it => it.message === message);
  return older < 0 ? [] : [`lose ${named([from, to])} ${older}`];
}

/** Fires a node's next timer of a kind. @type {(p: Player, n: number, kind: string) => string[]} */
export function fire({ film, time }, node, kind) {
  const timer = timers(film, node, time).find(({ name }) => firstWord(name) === kind);
  return timer ? [`expire ${timer.name} of ${named([node])}`] : [];
}

/**
 * What the menu calls a request. It is empty if the menu leaves the request out.
 * @type {(film: Film, request: string) => string}
 */
export const requestLabel = ({ lesson: { say, words } }, request) =>
  say(`menu ${request}`) ?? (say(request) || words(request));

/**
 * The requests to offer, each with its label. A write gets a value that the run hasn't used yet,
 * because checkers and readers tell writes apart by their values.
 * @type {(film: Film) => [label: string, request: string][]}
 */
export function requests(film) {
  const { operations } = film.run.trace;
  const sent = Array.from({ length: operations.count }, (_, id) => operations.request.get(id));
  const used = new Set(sent.flatMap(text => text.match(/\d+/g) ?? []).map(Number));
  /** @type {(text: string) => string} */
  const label = text => visible(requestLabel(film, text), 34);

  /** @type {[string, string][]} */
  const all = film.header.requests.map(([text, request]) => {
    const [, prefix, number] = /^(write \w+=|post |broadcast )(\d+)$/.exec(text) ?? [];
    if (!prefix) return [label(text), request];
    let value = Number(number);
    while (used.has(value)) value++;
    used.add(value);
    return [label(prefix + value), prefix + value];
  });
  return all.filter(([text]) => text);
}

/**
 * The server that gets a request when the reader clicks on `clicked`. If that one doesn't take such
 * requests, it's the first that does, which the picture may not even show.
 * @type {(film: Film, request: string, clicked: number) => number}
 */
function recipient(film, request, clicked) {
  const names = listed(film.lesson.say(`recipients of ${request}`) ?? '', ',');
  const chosen = allBut(film, []).filter(node => names.includes(nameOf(film, node)));
  const asked = film.header.parts?.flatMap(part => (part.is_asked ? part.nodes : [])) ?? [];

  const candidates = chosen.length > 0 ? chosen : asked;
  return candidates.includes(clicked) ? clicked : (candidates[0] ?? clicked);
}

/**
 * Everything that a click on a server can do in this figure. The first tool is the default.
 * @type {(player: Player) => Tool[]}
 */
export function tools(player) {
  const { film, time, memory } = player,
    isTimed = !film.isStepped;
  /** @type {(node: number) => ReturnType<typeof status>} */
  const state = node => status(film, node, eventAt(film, time));
  /** @type {(name: string, text: string, move: (id: string, node: number) => string) => Tool} */
  const tool = (name, text, move) => ({ name, text, moves: node => [move(named([node]), node)] });
  const hidden = [...film.header.script.hide, ...(film.header.hidden ?? [])];
  const kinds = memory.first('timers', [...new Set([...film.states.timer.keys()].map(firstWord))]);
  /** @type {(Tool | false | undefined)[]} */
  const all = [
    tool('Crash', 'crash or restart it', (id, n) => `${state(n).isDown ? 'start' : 'crash'} ${id}`),
    ...partitionTools(player).slice(0, film.states.nodes - 1),
    ...requests(film).map(([label, request]) => ({
      name: `Ask: ${label}`,
      text: `send “${label}”`,
      moves: (/** @type {number} */ node) => [
        `ask ${named([recipient(film, request, node)])}: ${request}`,
      ],
    })),
    ...kinds
      .filter(kind => !hidden.includes(kind))
      .map(kind => ({
        name: `Fire timer ${kind}`,
        text: film.lesson.say(`timer ${kind}`) || `fire its ${visible(kind, 16)} timer`,
        moves: (/** @type {number} */ node) => fire(player, node, kind),
      })),
    isTimed &&
      tool('Freeze', 'freeze or resume it', (id, node) =>
        state(node).isPaused ? `resume ${id}` : `pause ${id}`,
      ),
    film.header.has_clocks &&
      tool('Clock +200ms', 'advance its clock 200 ms', id => `skew ${id} +200ms`),
    ...(isTimed && film.header.can_lie ? LIES : []).map(([name, lie]) =>
      tool(name, `make it ${name.toLowerCase()}`, (id, node) =>
        state(node).isLying ? `honest ${id}` : `lie ${id} ${lie}`,
      ),
    ),
  ];
  return all.flatMap(it => (it ? [it] : []));
}

/** @type {(player: Player) => Tool[]} */
function partitionTools(player) {
  /** @type {(group: number[]) => Sides} */
  const around = group => [group, allBut(player.film, group)];
  return [
    {
      name: 'Cut off',
      text: 'cut it off or reconnect it',
      moves(node) {
        const sides = around([node]);
        return isSeparated(player, sides) ? repair(player, sides) : [cut(sides)];
      },
    },
    {
      name: 'Cut off with',
      text: 'move it across a partition',
      moves(node) {
        const far = allBut(player.film, [node]).filter(it => isSeparated(player, [[node], [it]]));
        const sides = around([...far, node]);
        return sides[1].length ? ['heal', cut(sides)] : ['heal'];
      },
    },
  ];
}
