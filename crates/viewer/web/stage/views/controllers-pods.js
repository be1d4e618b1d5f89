/** A row of pods in one of the three boxes of the `controllers` view. */
import { fitted, textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { named } from '../moves.js';
import { API_SERVER, freeColumns } from './controllers-state.js';
import { through } from './marks.js';
import { machine } from './things.js';

/** @import { Pod, Seat, Snapshot } from './controllers-state.js' */
/** @import { BoxLook } from './things.js' */
/**
 * @typedef {{ sheet: Sheet, seats: Map<string, Seat>, hasVersions: boolean, x: number, y: number,
 * pitch: number, deletable: number }} Row
 */

export const POD_HEIGHT = 46;
/** A row has room for a word below each pod. */
export const ROW_HEIGHT = POD_HEIGHT + 22;
const MISSING = { fill: 'page', stroke: 'edge', width: 1.5, dash: [4, 3], ink: 'muted' };
/** Later versions share the last identity, because a fifth would look like the first. */
const VERSIONS = 4;

/** @type {(version: number) => BoxLook} */
const versionLook = version => ({ ...identity(Math.min(version, VERSIONS) - 1), width: 2 });

/** @type {(row: Row, column: number) => Place} */
function boxAt({ x, y, pitch }, column) {
  const gap = Math.round(pitch / 7);
  return { x: x + column * pitch + gap / 2, y, w: pitch - gap, h: POD_HEIGHT };
}

/** @type {(row: Row, spec: Snapshot) => void} */
export function wantedPods(row, { replicas, version }) {
  for (let column = 0; column < replicas; column++) {
    const look = { ...versionLook(version), fill: 'page' };
    machine(row.sheet, boxAt(row, column), row.hasVersions ? `v${version}` : 'pod', look);
  }
}

/** @type {(row: Row, view: Snapshot, truth: Snapshot) => void} */
export function believedPods(row, view, truth) {
  for (const pod of view.pods) {
    drawPod(row, pod);
    if (!contains(truth, pod)) note(row, pod, 'gone', 'bad');
    else if (!pod.isReady) note(row, pod, 'starting');
  }
  gaps(row, view);
}

/**
 * A click deletes a pod. `view` is that of the controller in charge.
 * @type {(row: Row, now: Now, truth: Snapshot, view?: Snapshot, harmAt?: number) => void}
 */
export function runningPods(row, now, truth, view, harmAt) {
  for (const [position, pod] of truth.pods.entries()) {
    const { number = 0, column = 0, createdAt } = row.seats.get(pod.name) ?? {};
    const isExtra = createdAt === harmAt;

    drawPod(row, pod, isExtra ? STATES.harm : undefined);
    if (isExtra) note(row, pod, '✗ extra', 'bad');
    else if (!pod.isReady) note(row, pod, 'starting');
    else if (view && !contains(view, pod)) note(row, pod, 'unseen');
    if (position >= row.deletable) continue;

    const box = boxAt(row, column);
    const moves = [`ask ${named([API_SERVER])}: evict ${position}`];
    deleteBadge(row.sheet, box.x + box.w - 2, box.y + 2);
    const act = { key: `pod ${number}`, label: `Delete pod ${number}`, moves };
    now.places.push({ ...box, act });
  }
  gaps(row, truth);
}

/** @type {(view: Snapshot, pod: Pod) => boolean} */
const contains = ({ pods }, { name }) => pods.some(pod => pod.name === name);

/** @type {(row: Row, pod: Pod, look?: BoxLook) => void} */
function drawPod(row, { name, version, isReady }, look) {
  const { sheet, seats, hasVersions } = row;
  const { number = 0, column = 0 } = seats.get(name) ?? {};
  const box = boxAt(row, column);
  const [x, y] = [box.x + box.w / 2, box.y + box.h / 2];

  const size = textWidth(`pod ${number}`, 14, true) < box.w - 4 ? 14 : 12;
  const title = textWidth(`pod ${number}`, size, true) <= box.w ? `pod ${number}` : `${number}`;
  machine(sheet, box, '', look ?? (isReady ? versionLook(version) : STATES.waiting));
  sheet.text('front', x, hasVersions ? y - 7 : y, title, { size, bold: true, anchor: 'middle' });
  if (hasVersions) sheet.text('front', x, y + 10, `v${version}`, { size, anchor: 'middle' });
}

/**
 * An empty place for each pod that the spec still asks for.
 * @type {(row: Row, view: Snapshot) => void}
 */
function gaps(row, { pods, replicas }) {
  for (const column of freeColumns(pods, row.seats, Math.max(0, replicas - pods.length))) {
    machine(row.sheet, boxAt(row, column), '?', MISSING, 18);
    wordBelow(row, column, 'missing', 'bad');
  }
}

/** @type {(row: Row, pod: Pod, text: string, fill?: string) => void} */
const note = (row, { name }, text, fill = 'muted') =>
  wordBelow(row, row.seats.get(name)?.column ?? 0, text, fill);

/** @type {(row: Row, column: number, text: string, fill: string) => void} */
function wordBelow({ sheet, x, y, pitch }, column, text, fill) {
  const middle = x + (column + 0.5) * pitch;
  const shown = fitted(text, pitch + 1);
  sheet.text('text', middle, y + POD_HEIGHT + 10, shown, { fill, anchor: 'middle' });
}

/** A waste bin. @type {(sheet: Sheet, x: number, y: number) => void} */
function deleteBadge(sheet, x, y) {
  const lid = [x - 5, y - 3, x + 5, y - 3, x - 2, y - 5, x + 2, y - 5];
  const bin = through([[x - 3.5, y - 3], [x - 3, y + 5], [x + 3, y + 5], [x + 3.5, y - 3]]);

  sheet.rect('text', x - 8, y - 9, 16, 18, { fill: 'page', stroke: 'edge', r: 4 });
  sheet.lines('text', [...lid, ...bin, x, y - 1, x, y + 3], { stroke: 'ink', width: 1.2 });
}
