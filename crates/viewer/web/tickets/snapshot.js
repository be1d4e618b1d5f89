/** Reads the state of the shop and its customers from a film. */
import { cuts, eventAt, status, timers } from '../stage/film.js';
import { ALICE, BOB, CROWD, MS, PARIS } from './cast.js';

/** The simulator's wall clocks start at this many milliseconds. */
const EPOCH_MS = 1e9;
/** A longer timer is one that only the script fires. */
const TIMER_MAX = 1000 * MS;

/** @type {(film: Film, time: number) => Snapshot} */
export function snapshot(film, time) {
  const event = eventAt(film, time);
  const reader = shapeReader(film, event);
  const serverCount = film.states.nodes - PARIS;
  const servers = Array.from({ length: serverCount }, (_, index) => PARIS + index);

  return {
    // This shape never changes, but a server that is down has none.
    remedies: Number(shapeReader(film, eventAt(film, 1)).value(PARIS, 'remedies')),
    servers: servers.map(node => serverAt(film, reader, node, time)),
    customers: [ALICE, BOB].map(node => customerAt(film, reader, node, time)),
    crowd: {
      waiting: reader.table(CROWD, 'waiting').map(([id]) => id),
      served: Number(reader.value(CROWD, 'served')),
      turnedAway: Number(reader.value(CROWD, 'turned away')),
      gone: Number(reader.value(CROWD, 'gone')),
    },
    cuts: cuts(film, event),
  };
}

/** The seats that a customer believes are theirs. @param {Customer} customer */
export function seatsOf({ lines, pending }) {
  const seats = new Set();
  for (const { outcome, seat } of lines) {
    if (outcome === 'paid' || outcome === 'lost') seats.add(seat);
    if (outcome === 'refunded') seats.delete(seat);
  }

  // The seat may be sold again before the refund's response arrives.
  for (const { wish, seat } of pending) {
    if (wish === 'refund') seats.delete(seat);
  }
  return seats;
}

/** @type {(film: Film, event: number) => ShapeReader} */
function shapeReader(film, event) {
  /** @type {(node: number, name: string) => NodeShape | null | undefined} */
  const shape = (node, name) => film.states.shape.get(name)?.[node].at(event);

  return {
    value(node, name) {
      const found = shape(node, name);
      return found?.kind === 'value' ? found.text : '';
    },
    table(node, name) {
      const found = shape(node, name);
      return found?.kind === 'table' ? found.rows : [];
    },
  };
}

/** @type {(film: Film, reader: ShapeReader, node: number, time: number) => Server} */
function serverAt(film, { value, table }, node, time) {
  const { isDown, skew } = status(film, node, eventAt(film, time));
  const entries = table(node, 'ledger').map(([index, text]) => {
    const [id, stamp, customer, state, outcome = '', seat = ''] = text.split(' ');
    const isConfirmed = state === 'confirmed';
    return { index, id, stamp: Number(stamp), node: nodeOf(customer), isConfirmed, outcome, seat };
  });

  return {
    node,
    isDown,
    role: isDown ? '' : value(node, 'role'),
    term: value(node, 'term'),
    counter: value(node, 'counter'),
    wallMs: EPOCH_MS + (time + skew) / MS,
    isSkewed: skew !== 0,
    entries: isDown ? [] : entries,
    queue: isDown ? [] : table(node, 'queue').map(([id, from]) => ({ id, node: nodeOf(from) })),
    timer: timeLeft(film, node, time, 'Election'),
  };
}

/** @type {(film: Film, reader: ShapeReader, node: number, time: number) => Customer} */
function customerAt(film, { value, table }, node, time) {
  const lines = table(node, 'receipt').map(([id, text]) => {
    const [outcome, seat] = text.split(' ');
    return { id, outcome, seat };
  });
  const pending = table(node, 'pending').map(([id, text]) => {
    const [wish, seat] = text.split(' ');
    return { id, wish, seat };
  });
  const hasGivenUp = value(node, 'gave up') === 'true';

  return { node, lines, pending, hasGivenUp, timer: timeLeft(film, node, time, 'Timeout') };
}

/**
 * The share of a timer that is left.
 * @type {(film: Film, node: number, time: number, name: string) => number | undefined}
 */
function timeLeft(film, node, time, name) {
  const running = timers(film, node, time).filter(timer => timer.rest < TIMER_MAX);
  return running.find(timer => timer.name.startsWith(name))?.left;
}

/** @param {string} id Such as `n1`. */
const nodeOf = id => Number(id.slice(1)) - 1;

/**
 * A run takes moments, so its clocks show a minute for each of its message delays.
 * @param {number} wallMs
 */
export function timeOfDay(wallMs) {
  const MS_PER_MINUTE = 20;
  const OPENING_MINUTE = 7 * 60 + 30;
  const minute = OPENING_MINUTE + Math.floor((wallMs - EPOCH_MS) / MS_PER_MINUTE);

  return `${Math.floor(minute / 60)}:${String(minute % 60).padStart(2, '0')}`;
}
