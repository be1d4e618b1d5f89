/**
 * A reconciliation loop as three boxes: the pods that are wanted, those that each controller
 * believes in, and those that are running.
 *
 * `versions`, `revisions` and `tokens` add these details. `button deploy 2` offers a request.
 */
import { fitted, textWidth } from '../../text.js';
import { STATES } from '../../vocabulary.js';
import { plural } from '../../words.js';
import { flying, linesOf, progress, status } from '../film.js';
import { named, requestLabel } from '../moves.js';
import { along } from './cards.js';
import * as pods from './controllers-pods.js';
import * as state from './controllers-state.js';
import { NARROW, apart, arrow, centred, cross, lookOf, person, tear, through } from './marks.js';
import { pictureButton } from './picture-button.js';
import { machine } from './things.js';

/** @import { Snapshot } from './controllers-state.js' */
/** @typedef {ReturnType<typeof layout>} Layout */
/** @typedef {Setting & Layout & { sheet: Sheet, now: Now }} Scene */

const WIDTH_MAX = 620;
const HEADER = 34;
const GAP = 38;
const PITCH_MAX = 76;
const COLUMNS_MIN = 4;
/** The room for the number of pods, on the right of a wide row. */
const TOTAL = 84;
/** The arguments that limit how many of the oldest pods the reader can delete. */
const DELETABLE = new Map([['delete none', 0], ['delete oldest', 1]]);
/** What a click does to a controller that has stopped. @type {Record<string, string[]>} */
const ACTIONS = { down: ['Restart', 'start'], paused: ['Resume', 'resume'] };

/** @type {(setting: Setting) => Drawing} */
export const controllers = setting => centred(setting, WIDTH_MAX, drawing);

/** @type {(setting: Setting) => Drawing} */
function drawing(setting) {
  const plan = layout(setting);

  return {
    height: plan.running.y + plan.running.h + 2,
    draw(sheet, now) {
      const truth = state.actual(setting.film, now.event);
      if (!truth) return;

      const scene = { ...setting, ...plan, sheet, now };
      const active = inCharge(scene);
      const view = active === undefined ? undefined : state.belief(setting.film, active, now);

      wanted(scene, truth);
      comparison(scene, view);
      believed(scene, truth);
      updates(scene, active, view);
      running(scene, truth, view);
    },
  };
}

/** @param {Setting} setting */
function layout({ film, width, memory }) {
  const isWide = width >= NARROW;
  const seats = state.seating(film);
  // A controller of the story stays in the picture, even if the reader's moves keep it waiting.
  const leaders = state.leaders(film);
  const nodes = [...new Set([...memory.first('controllers', leaders), ...leaders])];
  const left = isWide ? 158 : 91;

  /** @type {(y: number, rows: number) => Place} */
  const box = (y, rows) =>
    ({ x: left, y, w: width - left - 1, h: HEADER + rows * pods.ROW_HEIGHT });
  const top = box(2, 1);
  // The spec has no words below its pods.
  top.h -= 10;
  const middle = box(top.y + top.h + GAP, nodes.length);
  const bottom = box(middle.y + middle.h + GAP, 1);

  const specs = film.states.shape.get('spec')?.[state.API_SERVER].events ?? [];
  const columns = Math.max(
    COLUMNS_MIN,
    ...[...seats.values()].map(({ column }) => column + 1),
    ...specs.map(event => state.actual(film, event)?.replicas ?? 0),
  );
  const padding = isWide ? 10 : 2;
  const pitch = Math.min(PITCH_MAX, (top.w - 2 * padding - (isWide ? TOTAL : 0)) / columns);

  return { isWide, nodes, seats, padding, pitch, spec: top, beliefs: middle, running: bottom };
}

/** The leader that wrote last, since a deposed one may still act. @param {Scene} scene */
function inCharge({ film, nodes, now }) {
  const awake = nodes.filter(node => {
    const { role, isDown, isPaused } = status(film, node, now.event);
    return role === 'leader' && !isDown && !isPaused;
  });
  const writes = state.writesUntil(film, now.time);

  return writes.findLast(({ from }) => awake.includes(from))?.from ?? awake.at(-1);
}

/** @type {(scene: Scene, box: Place, title: string, meaning: string) => void} */
function frame({ sheet, isWide }, { x, y, w, h }, title, meaning) {
  const size = isWide ? 17 : 15;
  const left = x + (isWide ? 15 : 8);
  const after = left + textWidth(title, size, true) + 4;

  sheet.rect('back', x, y, w, h, { fill: 'panel', stroke: 'rule', width: 1.5, r: 14 });
  sheet.text('text', left, y + 16, title, { size, bold: true });
  sheet.text('text', after, y + 17, meaning, { size: isWide ? 14 : 12, fill: 'muted' });
}

/** @type {(scene: Scene, box: Place, nth?: number) => pods.Row} */
const rowIn = ({ sheet, seats, pitch, padding, args }, box, nth = 0) => ({
  sheet,
  seats,
  pitch,
  hasVersions: args.includes('versions'),
  deletable: args.map(arg => DELETABLE.get(arg)).find(it => it !== undefined) ?? Infinity,
  x: box.x + padding,
  y: box.y + HEADER + nth * pods.ROW_HEIGHT,
});

/** @type {(scene: Scene, row: pods.Row, count: number, starting?: number) => void} */
function total({ sheet, isWide, width }, row, count, starting = 0) {
  if (!isWide) return;

  const y = row.y + pods.POD_HEIGHT / 2;
  sheet.text('text', width - 16, y, plural(count, 'pod'), { size: 17, bold: true, anchor: 'end' });
  if (starting === 0) return;

  sheet.text('text', width - 16, y + 19, `${starting} starting`, { fill: 'muted', anchor: 'end' });
}

/** @type {(view: Snapshot) => number} */
const startingIn = view => view.pods.filter(pod => !pod.isReady).length;

/** @type {(scene: Scene, truth: Snapshot) => void} */
function wanted(scene, truth) {
  const { sheet, film, now, spec, args, isWide } = scene;
  const row = rowIn(scene, spec);

  frame(scene, spec, 'Wanted', 'what you asked for');
  pods.wantedPods(row, truth);
  total(scene, row, truth.replicas);

  const requests = args.flatMap(arg => /^button (.*)/.exec(arg)?.[1] ?? []);
  const { x, w } = controllerBox(scene, 0);
  if (requests.length === 0) {
    person(sheet, x + w / 2, spec.y + 40, 'muted', 1.8);
    sheet.text('text', x + w / 2, spec.y + 70, 'you', { size: isWide ? 14 : 12, anchor: 'middle' });
    return;
  }

  person(sheet, x + w / 2, spec.y + 14, 'muted', 1.3);
  for (const [nth, request] of requests.entries()) {
    const box = { x, y: spec.y + 33 + nth * 34, w, h: 30 };
    const move = `ask ${named([state.API_SERVER])}: ${request}`;
    pictureButton(sheet, now, box, requestLabel(film, request), move);
  }
}

/** @type {(scene: Scene, view?: Snapshot) => void} */
function comparison({ sheet, spec, beliefs, isWide }, view) {
  const [x, y] = [spec.x + (isWide ? 48 : 24), beliefs.y - GAP / 2];
  const difference = view && state.difference(view);
  const text = view ? `compare: ${difference || 'they match'}` : 'nobody is comparing';
  const stroke = view ? 'ink' : 'rule';

  for (const side of [-1, 1]) arrow(sheet, [x, y, x, y + side * (GAP / 2 - 3)], { stroke });
  const style = { size: isWide ? 14 : 13, bold: Boolean(difference), fill: view ? 'ink' : 'muted' };
  sheet.text('text', x + 14, y, text, style);
}

/** @type {(scene: Scene, truth: Snapshot) => void} */
function believed(scene, truth) {
  const { sheet, film, now, nodes, beliefs } = scene;
  frame(scene, beliefs, 'Believed', nodes.length > 1 ? 'by each controller' : 'by the controller');

  for (const [nth, node] of nodes.entries()) {
    const row = rowIn(scene, beliefs, nth);
    const view = state.belief(film, node, now);

    controller(scene, node, nth);
    writes(scene, node, nth);
    if (view) {
      pods.believedPods(row, view, truth);
      total(scene, row, view.pods.length, startingIn(view));
    } else {
      const text = now.isDown(node) ? 'nothing: its memory is gone' : 'nothing yet';
      sheet.text('text', row.x + 6, row.y + pods.POD_HEIGHT / 2, text, { size: 13, fill: 'muted' });
    }
  }
}

/** @type {(scene: Scene, nth: number) => Place} */
function controllerBox({ beliefs, isWide, nodes }, nth) {
  // With two controllers, the upper one's writes pass on the left.
  const x = nodes.length > 1 ? (isWide ? 18 : 10) : 1;
  const y = beliefs.y + HEADER + nth * pods.ROW_HEIGHT;

  return { x, y, w: beliefs.x - x - (isWide ? 22 : 5), h: pods.POD_HEIGHT };
}

/**
 * A click crashes, restarts or resumes a controller.
 * @type {(scene: Scene, node: number, nth: number) => void}
 */
function controller(scene, node, nth) {
  const { sheet, film, now, nodes, beliefs, args, isWide } = scene;
  const box = controllerBox(scene, nth);
  const [x, y] = [box.x + box.w / 2, box.y + box.h / 2];
  const { name, style, ink, word, isStill } = lookOf(film, node, now);

  // Leadership only matters once there are two controllers.
  const isPlain = nodes.length === 1 && !isStill;
  const [token = ''] = args.includes('tokens') ? linesOf(film, node, now.event, ['token']) : [];
  const role = isPlain ? '' : word || 'standby';
  const both = token ? `${role}, ${token}` : role;
  const shorter = isStill ? role : token;
  const detail = textWidth(both) < box.w - 4 ? both : shorter;

  const text = { fill: isPlain ? 'ink' : ink, anchor: /** @type {const} */ ('middle') };
  const title = { ...text, size: isWide ? 15 : 12, bold: isWide || isPlain };
  machine(sheet, box, '', isPlain ? STATES.plain : style);
  sheet.text('front', x, detail ? y - 8 : y, name.replace(/^the /, ''), title);
  sheet.text('front', x, y + 10, detail, text);
  sheet.lines('back', [box.x + box.w, y, beliefs.x, y], { stroke: 'edge', width: 2 });

  const [verb, step] = ACTIONS[word] ?? ['Crash', 'crash'];
  const moves = [`${step} ${named([node])}`];
  now.places.push({ ...box, act: { key: `node ${node}`, label: `${verb} ${name}`, moves } });
}

/**
 * The way from a controller to the running pods, and its latest write.
 * @type {(scene: Scene, node: number, nth: number) => void}
 */
function writes(scene, node, nth) {
  const { sheet, film, now, nodes, running: target, isWide } = scene;
  const box = controllerBox(scene, nth);
  const isLast = nth === nodes.length - 1;
  const level = target.y + (nodes.length === 1 ? 57 : isLast ? 32 : 80);
  const turn = isLast ? box.x + (isWide ? 20 : 3) : 5;
  const start = isLast ? [[turn, box.y + box.h]] : [[box.x, box.y + 23], [turn, box.y + 23]];
  const way = [...start, [turn, level], [target.x - 2, level]];

  const write = state.writesUntil(film, now.time).findLast(({ from }) => from === node);
  const isRecent = write !== undefined && write.gone > now.from;
  arrow(sheet, through(way), { stroke: isRecent ? 'ink' : 'rule', width: 2 });
  if (!isRecent) return;

  const { isCreate, name } = state.readWrite(film, write);
  const number = scene.seats.get(name)?.number;
  const text = `${isCreate ? 'create' : 'delete'} ${number ? `pod ${number}` : 'a pod'}`;
  const x = (turn + target.x) / 2;
  const style = { size: isWide ? 14 : 12, bold: isWide, anchor: /** @type {const} */ ('middle') };
  sheet.text('text', x, level - 14, text, style);

  const response = state.responseTo(film, write);
  const isRejected = response?.label === 'Deposed' && response.sent <= now.time;
  if (isRejected) sheet.text('text', x, level + 14, 'rejected', { ...style, fill: 'bad' });

  if (!flying(film, now.time).includes(write)) return;
  const [dotX, dotY] = along(way, progress(film, write, now.time));
  if (write.isLost && now.time >= write.ends) cross(sheet, dotX, dotY);
  else sheet.disc('text', dotX, dotY, isWide ? 7 : 5, { fill: 'ink', stroke: 'page' });
}

/**
 * The news that travels from the running pods to the controller in charge.
 * @type {(scene: Scene, node?: number, view?: Snapshot) => void}
 */
function updates(scene, node, view) {
  const { sheet, film, now, spec, running: source, args, isWide, width } = scene;
  const x = spec.x + (isWide ? 48 : 24);
  const [from, to] = [source.y - 3, source.y - GAP + 3];
  const y = (from + to) / 2;
  const lag = node !== undefined && view ? state.lag(film, node, view, now.time) : undefined;

  arrow(sheet, [x, from, x, to], { stroke: lag ? 'ink' : 'rule', width: 2 });
  if (apart(film, now.event)(state.API_SERVER, node ?? -1)) tear(sheet, [x - 11, y, x + 11, y]);
  else if (lag) sheet.disc('text', x, from + (to - from) * lag.progress, 5, { fill: 'amber' });

  const newest = state.actual(film, now.event)?.revision;
  const delay = lag ? `: ${Math.round(lag.age / 1e7) * 10} ms behind` : '';
  const hasRevisions = view && args.includes('revisions');
  const text = hasRevisions ? `has revision ${view.revision} of ${newest}` : `updates${delay}`;
  const size = isWide ? 14 : 13;
  const style = { size, fill: lag ? 'ink' : 'muted' };
  sheet.text('text', x + 14, y, fitted(text, width - x - 14, size), style);
}

/** @type {(scene: Scene, truth: Snapshot, view?: Snapshot) => void} */
function running(scene, truth, view) {
  const row = rowIn(scene, scene.running);

  frame(scene, scene.running, 'Running', 'what really exists');
  pods.runningPods(row, scene.now, truth, view, scene.film.finding?.at);
  total(scene, row, truth.pods.length, startingIn(truth));
}
