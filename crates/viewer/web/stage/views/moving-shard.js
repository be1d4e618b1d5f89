/**
 * A shard as a box that moves between two servers, and the customer who uses it. The directory
 * isn't drawn, and the gateway stands for the customer.
 *
 * `shard 2` draws a shard, and the first one can move. `keeps-serving BUG` names a bug with which
 * the old owner goes on serving the copy that it keeps.
 */
import { fitted, textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { flying, isGone, nameOf, progress } from '../film.js';
import { named, requests } from '../moves.js';
import { NARROW, arrow, centred, cross, lookOf, person, pill } from './marks.js';
import { cargo, copyOf, exchanges, stepsOf } from './moving-shard-state.js';
import * as order from './moving-shard-steps.js';
import { pictureButton } from './picture-button.js';

/** @import { Copy } from './moving-shard-state.js' */
/** @import { Line } from './moving-shard-steps.js' */
/** @import { BoxLook } from './things.js' */
/** @typedef {Setting & ReturnType<typeof layout> & { sheet: Sheet, now: Now }} Scene */

const WIDTH_MAX = 620;
const [OLD_OWNER, GATEWAY, NEW_OWNER, DIRECTORY] = [0, 1, 2, 3];
const OWNERS = [OLD_OWNER, NEW_OWNER];
const HEADER = 38;
const SHARD_HEIGHT = 72;
/** The room for a shard and the words below it. */
const SLOT = SHARD_HEIGHT + 30;
/** From the servers down to the customer. */
const DROP = 84;
/** From the customer down to the list of steps. */
const LIST_GAP = 44;
const LIST_WIDTH = 290;
const DELETED = { ...STATES.harm, dash: [4, 3] };
const EMPTY = { stroke: 'rule', width: 1.5, dash: [4, 3] };

/** @type {(setting: Setting) => Drawing} */
export const movingShard = setting => centred(setting, WIDTH_MAX, drawing);

/** @type {(setting: Setting) => Drawing} */
function drawing(setting) {
  const plan = layout(setting);

  return {
    height: plan.customerY + LIST_GAP + order.LINES * order.LINE_HEIGHT,
    draw(sheet, now) {
      const scene = { ...setting, ...plan, sheet, now };

      road(scene);
      for (const node of OWNERS) owner(scene, node);
      for (const flight of flying(setting.film, now.time)) inFlight(scene, flight);
      customer(scene);
      numberedSteps(scene);
    },
  };
}

/** @param {Setting} setting */
function layout({ film, width, args }) {
  const isWide = width >= NARROW;
  const shards = args.flatMap(arg => /^shard (\d+)$/.exec(arg)?.[1] ?? []).map(Number);
  const bugs = args.flatMap(arg => /^keeps-serving (.*)/.exec(arg)?.[1] ?? []);
  const [serverWidth, shardWidth] = isWide ? [200, 160] : [122, 104];
  const serverHeight = HEADER + shards.length * SLOT;

  return {
    isWide,
    shards,
    serverWidth,
    serverHeight,
    shardWidth,
    customerY: serverHeight + DROP,
    keepsServing: bugs.some(bug => film.header.node?.endsWith(`/${bug}`)),
    copies: new Map(OWNERS.map(node => [node, shards.map(shard => copyOf(film, node, shard))])),
    history: exchanges(film),
    steps: stepsOf(film, OWNERS, shards[0]),
  };
}

/** @type {(scene: Scene, node: number) => number} */
const centreOf = ({ width, serverWidth }, node) =>
  node === OLD_OWNER ? serverWidth / 2 + 2 : width - serverWidth / 2 - 2;

/** @type {(scene: Scene, x: number, slot: number) => Place} */
const shardBox = ({ shardWidth }, x, slot) =>
  ({ x: x - shardWidth / 2, y: HEADER + slot * SLOT, w: shardWidth, h: SHARD_HEIGHT });

/** @type {(scene: Scene, node: number, slot: number) => Copy} */
const copyAt = ({ copies, now }, node, slot) =>
  copies.get(node)?.[slot](now.event) ?? { state: 'absent' };

/** @type {(scene: Scene, copy: Copy) => boolean} */
const isServed = ({ keepsServing }, { state }) =>
  state === 'serving' || (state === 'kept' && keepsServing);

/** Where a message between the servers is. @type {(scene: Scene, flight: Flight) => number} */
function positionOf(scene, flight) {
  const [from, to] = [centreOf(scene, flight.from), centreOf(scene, flight.to)];
  return from + (to - from) * progress(scene.film, flight, scene.now.time);
}

/** The line between the servers, and how many serve the shard. @param {Scene} scene */
function road(scene) {
  const { sheet, film, now, width, serverWidth, isWide } = scene;
  const y = HEADER + SHARD_HEIGHT / 2;
  const owners = OWNERS.filter(node => isServed(scene, copyAt(scene, node, 0))).length;

  const move = film.flights.findLast(({ label, sent }) => label === 'Move' && sent <= now.time);
  const ends = [[serverWidth + 8, y], [width - serverWidth - 8, y]];
  if (move?.from === NEW_OWNER) ends.reverse();
  arrow(sheet, ends.flat(), { stroke: move ? 'ink' : 'rule', width: 2 });
  if (move && move.gone <= now.time) {
    const words = move.isLost ? 'copy lost' : 'copy sent';
    sheet.text('text', width / 2, y - 20, words, { size: isWide ? 14 : 12, anchor: 'middle' });
  }

  const text = ['no owner', 'one owner', 'two owners'][owners];
  const fill = ['ink', 'muted', 'bad'][owners];
  const style = { size: isWide ? 17 : 12, bold: owners !== 1, fill };
  sheet.text('text', width / 2, 20, text, { ...style, anchor: 'middle' });
}

/** @type {(scene: Scene, node: number) => void} */
function owner(scene, node) {
  const { sheet, film, now, shards, serverWidth: w, serverHeight: h } = scene;
  const x = centreOf(scene, node);
  const { name, style, ink, word, isStill } = lookOf(film, node, now);

  sheet.rect('lines', x - w / 2, 2, w, h, { ...style, r: 14 });
  const title = isStill ? `${name}: ${word}` : name;
  sheet.text('text', x, 20, title, { size: 16, bold: true, fill: ink, anchor: 'middle' });
  for (const slot of shards.keys()) heldCopy(scene, node, slot);
}

/** @type {(scene: Scene, node: number, slot: number) => void} */
function heldCopy(scene, node, slot) {
  const { sheet, film, now, shards } = scene;
  const x = centreOf(scene, node);
  const box = shardBox(scene, x, slot);
  const copy = copyAt(scene, node, slot);

  if (copy.state === 'absent') {
    if (slot === 0) sheet.rect('bars', box.x, box.y, box.w, box.h, EMPTY);
    return;
  }

  const { look, words } = appearance(scene, copy);
  const isCovered = slot === 0 && flying(film, now.time).some(flight =>
    flight.label === 'Move' && Math.abs(positionOf(scene, flight) - x) < box.w * 0.85);
  sheet.rect('bars', box.x, box.y, box.w, box.h, look);
  if (!isCovered) contents(scene, box, shards[slot], copy.value, look.ink);

  const fill = copy.state === 'lost' ? 'bad' : isServed(scene, copy) ? 'blue' : 'muted';
  const below = box.y + box.h + 14;
  sheet.text('text', x, below, words, { size: 13, bold: true, fill, anchor: 'middle' });
  if (copy.state === 'lost') {
    const y = box.y + 45;
    sheet.lines('text', [box.x + 10, y, box.x + box.w - 10, y], { stroke: 'bad', width: 2 });
  }

  const isSettled = OWNERS.every(it => copyAt(scene, it, 0).state !== 'kept');
  if (slot === 0 && copy.state === 'serving' && isSettled) offerMove(scene, node, box);
}

/** @type {(scene: Scene, copy: Copy) => { look: BoxLook, words: string }} */
function appearance(scene, copy) {
  if (copy.state === 'lost') return { look: DELETED, words: 'deleted' };
  if (!isServed(scene, copy)) return { look: STATES.paused, words: 'not serving' };

  return { look: STATES.leader, words: copy.state === 'kept' ? 'still serving' : 'serving' };
}

/** @type {(scene: Scene, box: Place, shard: number, value?: string, ink?: string) => void} */
function contents(scene, { x, y, w }, shard, value, ink) {
  const { sheet, isWide } = scene;
  const style = { fill: ink, anchor: /** @type {const} */ ('middle') };

  sheet.text('front', x + w / 2, y + 18, `shard ${shard}`, { ...style, size: 13 });
  const text = order.valueName(scene.film, value);
  sheet.text('front', x + w / 2, y + 45, text, { ...style, size: isWide ? 20 : 15, bold: true });
}

/**
 * A click on a shard sends it to the other server.
 * @type {(scene: Scene, node: number, box: Place) => void}
 */
function offerMove({ sheet, film, now, shards }, node, box) {
  const isLeaving = node === NEW_OWNER;
  const label = `Move shard ${shards[0]} to ${nameOf(film, isLeaving ? OLD_OWNER : NEW_OWNER)}`;
  const request = `${isLeaving ? 'leave' : 'join'} ${named([NEW_OWNER])}`;
  const moves = [`ask ${named([DIRECTORY])}: ${request}`];
  now.places.push({ ...box, act: { key: 'shard', label, moves } });

  const [x, y] = [isLeaving ? box.x : box.x + box.w, box.y + box.h / 2];
  const side = isLeaving ? -1 : 1;
  const chevron = [x - 2 * side, y - 5, x + 3 * side, y, x + 3 * side, y, x - 2 * side, y + 5];
  sheet.rect('text', x - 8, y - 12, 16, 24, { fill: 'page', stroke: 'edge', r: 5 });
  sheet.lines('text', chevron, { stroke: 'ink', width: 2 });
}

/** The way between the customer and a server. @type {(scene: Scene, node: number) => number[]} */
function wire(scene, node) {
  const side = node === OLD_OWNER ? -1 : 1;
  const start = [scene.width / 2 + side * 22, scene.customerY - 16];
  return [...start, centreOf(scene, node), scene.serverHeight + 2];
}

/** @type {(scene: Scene, flight: Flight) => number[]} */
function messagePoint(scene, flight) {
  const { film, now, width, serverWidth, serverHeight } = scene;
  const { from, to, label } = flight;
  const part = progress(film, flight, now.time);

  if (label === 'Moved') {
    const gap = width - 2 * serverWidth;
    const side = from === OLD_OWNER ? 1 : -1;
    return [width / 2 + side * (part - 0.5) * gap, HEADER + SHARD_HEIGHT - 4];
  }

  const [x0, y0, x1, y1] = wire(scene, from === GATEWAY ? to : from);
  const way = from === GATEWAY ? part : 1 - part;
  return [x0 + (x1 - x0) * way, Math.max(serverHeight + 12, y0 + (y1 - y0) * way)];
}

/** A click drops a message. @type {(scene: Scene, flight: Flight) => void} */
function inFlight(scene, flight) {
  const { sheet, film, now, width } = scene;
  const { label } = flight;
  const isLost = isGone(film, flight, now.time);

  if (label === 'Move') return travellingCopy(scene, flight, isLost);
  if (label !== 'Moved' && !label.startsWith('Client')) return;

  const [x, y] = messagePoint(scene, flight);
  const neighbours = flying(film, now.time).filter(it => it.label.startsWith('Client'));
  const hasWords = label === 'Moved' || flight === neighbours.at(-1);
  if (isLost) cross(sheet, x, y);
  else if (hasWords) pill(sheet, x, y, flight.text, { stroke: 'ink', bold: true, within: width });
  else sheet.disc('front', x, y, 6, { fill: 'ink' });
  now.places.push({ x: x - 15, y: y - 15, w: 30, h: 30, flight });
}

/** @type {(scene: Scene, flight: Flight, isLost: boolean) => void} */
function travellingCopy(scene, flight, isLost) {
  const { sheet, film, now } = scene;
  const { shard, value } = cargo(film, flight);
  const box = shardBox(scene, positionOf(scene, flight), 0);
  const look = isLost ? STATES.harm : STATES.waiting;

  sheet.rect('front', box.x, box.y, box.w, box.h, look);
  contents(scene, box, shard, value, look.ink);
  if (isLost) cross(sheet, box.x + box.w, box.y, 9);
  now.places.push({ ...box, flight });
}

/** @param {Scene} scene */
function customer(scene) {
  const { sheet, film, now, width, customerY: y, isWide } = scene;

  for (const node of OWNERS) sheet.lines('back', wire(scene, node), { stroke: 'rule', width: 2 });
  person(sheet, width / 2, y - 6, identity(0).stroke, 2.1);
  const style = { size: 14, bold: true, anchor: /** @type {const} */ ('middle') };
  sheet.text('text', width / 2, y + 25, nameOf(film, GATEWAY), style);

  const w = isWide ? 140 : 112;
  for (const [nth, [label, request]] of requests(film).slice(0, 2).entries()) {
    const box = { x: width / 2 + (nth ? 44 : -44 - w), y: y + 2, w, h: 32 };
    pictureButton(sheet, now, box, label, `ask ${named([GATEWAY])}: ${request}`);
  }
}

/** Lists the latest steps, and repeats each number where it happened. @param {Scene} scene */
function numberedSteps(scene) {
  const { sheet, film, now, width, steps, history, customerY } = scene;
  const lines = order.latestLines(film, now, steps, history);
  const x = Math.max(0, (width - LIST_WIDTH) / 2);
  order.numberedList(sheet, { x, y: customerY + LIST_GAP, w: width - x }, lines);

  /** @type {(kind: string, node?: number) => Line | undefined} */
  const latest = (kind, node) =>
    lines.findLast(({ step }) => step?.kind === kind && (node ?? step.node) === step.node);

  markSend(scene, latest('send'));
  for (const node of OWNERS) {
    markDeletion(scene, node, latest('delete', node));
    markRequest(scene, node, latest('serve', node));
  }
}

/** @type {(scene: Scene, line?: Line) => void} */
function markSend(scene, line) {
  const { sheet, film, now, width, shardWidth } = scene;
  const reach = shardWidth / 2 + 10;
  const isCovered = flying(film, now.time).some(flight =>
    flight.label === 'Move' && Math.abs(positionOf(scene, flight) - width / 2) < reach);

  if (line && !isCovered) order.numberMark(sheet, width / 2, HEADER + SHARD_HEIGHT / 2, line);
}

/** @type {(scene: Scene, node: number, line?: Line) => void} */
function markDeletion(scene, node, line) {
  const { state } = copyAt(scene, node, 0);
  if (!line || state === 'serving' || state === 'kept') return;

  const x = centreOf(scene, node);
  const y = HEADER + SHARD_HEIGHT + 15;
  const style = { size: 13, bold: true, fill: line.tone, anchor: /** @type {const} */ ('middle') };

  order.numberMark(scene.sheet, x - textWidth('deleted', 13, true) / 2 - 14, y, line);
  // A lost copy is still drawn, and has this word already.
  if (state === 'absent') scene.sheet.text('text', x, y, 'deleted', style);
}

/** @type {(scene: Scene, node: number, line?: Line) => void} */
function markRequest(scene, node, line) {
  if (line?.step?.kind !== 'serve') return;

  const { sheet, film, now, width, isWide } = scene;
  const [x0, y0, x1, y1] = wire(scene, node);
  const [x, y] = [x0 + (x1 - x0) * 0.3, y0 + (y1 - y0) * 0.3];
  const isCovered = flying(film, now.time).some(flight =>
    flight.label.startsWith('Client') && [flight.from, flight.to].includes(node) &&
    Math.abs(messagePoint(scene, flight)[1] - y) < 20);
  if (isCovered) return;

  const isLeft = node === OLD_OWNER;
  const size = isWide ? 14 : 12;
  const text = fitted(line.step.exchange.request.text, Math.min(x, width - x) - 14, size);
  const anchor = isLeft ? 'end' : 'start';
  order.numberMark(sheet, x, y, line);
  sheet.text('text', x + (isLeft ? -14 : 14), y + 5, text, { size, fill: line.tone, anchor });
}
