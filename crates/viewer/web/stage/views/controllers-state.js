/** Reads the spec, the pods and each controller's view from a run of the rollout workload. */
import { body, status } from '../film.js';

/**
 * @typedef {{ name: string, version: number, isReady: boolean }} Pod
 * @typedef {{ replicas: number, version: number, revision: number, pods: Pod[] }} Snapshot
 * @typedef {{ number: number, column: number, createdAt: number }} Seat
 */

export const API_SERVER = 0;

/**
 * A node's copy of the spec and the pods, or nothing if it has none.
 * @type {(film: Film, node: number, event: number) => Snapshot | undefined}
 */
export function snapshot({ states }, node, event) {
  const [spec, revision, pods] =
    ['spec', 'revision', 'pods'].map(name => states.shape.get(name)?.[node].at(event));
  if (spec?.kind !== 'value' || revision?.kind !== 'value' || pods?.kind !== 'table') return;
  if (revision.text === '0') return;

  const [replicas, version] = spec.text.split(' × v').map(Number);
  return { replicas, version, revision: Number(revision.text), pods: pods.rows.map(readPod) };
}

/** @type {(row: string[]) => Pod} */
const readPod = ([name, state]) =>
  ({ name, version: parseInt(state.slice(1)), isReady: !state.endsWith('starting') });

/**
 * What is really running. Pods outlive a crash of the API server, which then shows nothing.
 * @type {(film: Film, event: number) => Snapshot | undefined}
 */
export function actual(film, event) {
  const changes = film.states.shape.get('revision')?.[API_SERVER].events ?? [];
  const earlier = changes.filter(it => it <= event);
  const last = earlier.findLast(it => snapshot(film, API_SERVER, it));

  return snapshot(film, API_SERVER, last ?? changes[0]);
}

/**
 * Numbers the pods in the order of their creation. Each takes the first free column and keeps it,
 * so that a pod lines up with itself in every box.
 * @type {(film: Film) => Map<string, Seat>}
 */
export function seating(film) {
  /** @type {Map<string, Seat>} */
  const seats = new Map();

  for (const event of film.states.shape.get('pods')?.[API_SERVER].events ?? []) {
    const pods = snapshot(film, API_SERVER, event)?.pods ?? [];
    for (const { name } of pods.filter(pod => !seats.has(pod.name))) {
      const [column] = freeColumns(pods, seats, 1);
      const createdAt = film.run.trace.events.at[event];
      seats.set(name, { number: seats.size + 1, column, createdAt });
    }
  }
  return seats;
}

/** @type {(pods: Pod[], seats: Map<string, Seat>, count: number) => number[]} */
export function freeColumns(pods, seats, count) {
  const taken = new Set(pods.map(pod => seats.get(pod.name)?.column));
  const columns = Array.from({ length: pods.length + count }, (_, column) => column);

  return columns.filter(column => !taken.has(column)).slice(0, count);
}

/** The first controller, and any that takes over. A mere standby isn't drawn. @param {Film} film */
export function leaders({ states }) {
  const first = API_SERVER + 1;
  const tokens = states.shape.get('token') ?? [];
  const others = tokens.flatMap((part, node) => (node > first && part.events.length ? node : []));

  return [first, ...others];
}

/** @type {(film: Film, time: number) => Flight[]} */
export const writesUntil = ({ flights }, time) =>
  flights.filter(({ label, sent }) => label === 'Write' && sent <= time);

/** The API server's response to a write. @type {(film: Film, it: Flight) => Flight | undefined} */
export const responseTo = ({ flights }, write) =>
  flights.find(({ to, sent, label }) =>
    to === write.from && sent === write.ends && ['Done', 'Deposed'].includes(label));

/** @type {(film: Film, write: Flight) => { isCreate: boolean, name: string }} */
export function readWrite(film, write) {
  const [, verb, name = ''] = /(Create|Delete)\((\w+)\)/.exec(body(film, write)) ?? [];
  return { isCreate: verb === 'Create', name };
}

/**
 * What a controller goes by. Until its write has a response, that is the view which led to the
 * write, even if a newer one came in the same instant.
 * @type {(film: Film, node: number, now: Now) => Snapshot | undefined}
 */
export function belief(film, node, { time, event }) {
  if (status(film, node, event).isDown) return;

  const write = writesUntil(film, time).findLast(({ from }) => from === node);
  const isOpen = write && time < (responseTo(film, write)?.ends ?? write.gone);
  return snapshot(film, node, isOpen ? write.first : event);
}

/**
 * How long the oldest change that a view lacks has been on its way, and how much of the way that
 * is. It is nothing if the view is current.
 * @type {(film: Film, node: number, view: Snapshot, time: number) =>
 * { age: number, progress: number } | undefined}
 */
export function lag(film, node, view, time) {
  /** @type {(owner: number) => number} */
  const newerAt = owner => {
    const changes = film.states.shape.get('revision')?.[owner].events ?? [];
    const event = changes.find(it => (snapshot(film, owner, it)?.revision ?? 0) > view.revision);
    return event === undefined ? Infinity : film.run.trace.events.at[event];
  };

  const changedAt = newerAt(API_SERVER);
  if (changedAt > time) return;

  const age = time - changedAt;
  return { age, progress: Math.min(1, age / (newerAt(node) - changedAt)) };
}

/** How a view's pods differ from its spec, in words. @type {(view: Snapshot) => string} */
export function difference({ pods, replicas, version }) {
  const old = pods.filter(pod => pod.version !== version).length;

  if (pods.length < replicas) return `${replicas - pods.length} missing`;
  if (old > 0) return `${old} to replace`;
  return pods.length > replicas ? `${pods.length - replicas} too many` : '';
}
