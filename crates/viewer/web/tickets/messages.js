/** Finds the messages that are under way in a film, and puts each one in the story's words. */
import { body, cuts, eventAt, isGone, progress, status } from '../stage/film.js';
import { CROWD, NAMES, PARIS, REMEDY } from './cast.js';

/** @type {Record<string, string>} */
const RESPONSES = {
  Paid: 'ticket',
  Taken: 'sold out',
  Owned: 'already yours',
  Refunded: '30 € back',
  Denied: 'denied',
};
/** @type {Record<string, string>} */
const ORDERS = { Buy: 'buy', Refund: 'refund' };

/** @type {(film: Film, time: number, remedies: number) => Letter[]} */
export function lettersAt(film, time, remedies) {
  // A message that is still under way at the end would hang there.
  const isRunning = time < film.header.end;
  const isShown = (/** @type {Flight} */ flight) =>
    flight.sent <= time && ((isRunning && time < flight.gone) || wasDropped(film, flight));

  return film.flights.filter(isShown).map(flight => {
    const { from, to } = flight;
    const isBlocked = flight.isLost && isCut(film, flight);
    const share = progress(film, flight, time);
    // A leader keeps calling a server that is down, which is not worth watching.
    const isInVain = from >= PARIS && status(film, to, flight.first).isDown;

    return {
      key: flight.first,
      from,
      to,
      words: isInVain ? '' : wordsOf(flight, body(film, flight), remedies),
      share: isBlocked ? Math.min(share, 0.5) : share,
      isLost: isGone(film, flight, time),
      isPast: time >= flight.gone,
    };
  });
}

/**
 * A message that a move has dropped leaves a mark.
 * @type {(film: Film, flight: Flight) => boolean}
 */
function wasDropped(film, flight) {
  if (!flight.isLost || isCut(film, flight)) return false;
  return !status(film, flight.to, flight.last).isDown;
}

/** @type {(film: Film, flight: Flight) => boolean} */
const isCut = (film, { from, to, ends }) => cuts(film, eventAt(film, ends)).has(`${from} ${to}`);

/**
 * Heartbeats and the crowd's messages have no words.
 * @type {(flight: Flight, text: string, remedies: number) => string}
 */
function wordsOf({ label, from, to }, text, remedies) {
  /** @param {string} name */
  const field = name => new RegExp(`\\b${name}: (\\w+)`).exec(text)?.[1] ?? '';
  if (from === CROWD || to === CROWD || text.includes('entries: []')) return '';

  switch (label) {
    case 'Order': {
      const id = remedies >= REMEDY.requestId ? ` #${field('id')}` : '';
      return field('wish') === 'Look' ? 'let me in' : ORDERS[field('wish')] + id;
    }
    case 'Receipt':
      return responseIn(text, field('id'));
    case 'Elsewhere': {
      const leader = /Some\(n(\d)\)/.exec(text)?.[1];
      return leader ? `ask ${NAMES[Number(leader) - 1]}` : 'not me';
    }
    case 'Copy':
      if (remedies === REMEDY.lamportClock) return `copy ${field('stamp')}`;
      return remedies === REMEDY.term ? `copy, term ${field('term')}` : 'copy';
    case 'Append':
      return `line ${Number(/previous: \(\d+, (\d+)\)/.exec(text)?.[1]) + 1}`;
    case 'Rejected':
      return `no, term ${field('term')}`;
    case 'Vote':
      return field('granted') === 'true' ? 'yes' : 'no';
    case 'RequestVote':
      return 'vote?';
    case 'Missing':
      return 'gap';
    case 'Busy':
      return 'busy';
    default:
      return 'ok';
  }
}

/** @type {(receipt: string, id: string) => string} */
function responseIn(receipt, id) {
  const outcome = new RegExp(`Line \\{ id: ${id}, seat: \\d+, outcome: (\\w+)`).exec(receipt)?.[1];
  if (outcome) return RESPONSES[outcome];

  return receipt.includes('Paid') ? 'come in' : 'no ticket';
}
