/** Draws the customers, with the receipts and the seats on which any harm shows. */
import { BOB, CROWD, NAMES } from './cast.js';
import { MIDDLE, RECEIPT_TOP } from './layout.js';
import { part } from './parts.js';
import { seatsOf } from './snapshot.js';

const SEATS = ['1', '2', '3', '4'];
const LINES_MAX = 3;
const PRICE = 30;
const HALL = { x: MIDDLE, y: 298, scale: 1.2 };
/** It makes room for the crowd. */
const SMALL_HALL = { x: MIDDLE, y: 385, scale: 1 };

/** @type {(state: Snapshot, boxes: Footprint[], look: ShopLook) => DrawnPart[]} */
export function peopleParts(state, boxes, { hasBob, hasHall, hasCrowd }) {
  const customers = state.customers.filter(({ node }) => hasBob || node !== BOB);
  /** @param {string} seat */
  const ownersOf = seat => customers.filter(customer => seatsOf(customer).has(seat));

  const parts = customers.flatMap(customer => {
    const lines = receiptLines(customer, seat => ownersOf(seat).length > 1);
    const box = boxes[customer.node];
    return [
      person(customer, lines, box),
      ...(lines.length > 0 ? [receipt(customer, lines, box)] : []),
    ];
  });
  if (hasHall) parts.push(hall(ownersOf, hasCrowd ? SMALL_HALL : HALL));
  if (hasCrowd) parts.push(crowd(state.crowd, boxes[CROWD]));
  return parts;
}

/** @typedef {{ what: string, amount: string, isHarm: boolean, isGood: boolean }} ReceiptLine */

/** @type {(customer: Customer, isShared: (seat: string) => boolean) => ReceiptLine[]} */
function receiptLines({ lines }, isShared) {
  return lines.flatMap(({ id, outcome, seat }, index) => {
    /** @type {(what: string, amount: string, isHarm?: boolean) => ReceiptLine} */
    const line = (what, amount, isHarm = false) => ({
      what,
      amount,
      isHarm,
      isGood: amount !== '',
    });
    const isRepeat = lines.findIndex(other => other.id === id) < index;
    const paid = line(`Seat ${seat}`, `${PRICE} €`, isRepeat || isShared(seat));

    if (outcome === 'lost') return [paid, line('No such ticket', '', true)];
    if (outcome === 'ignored') return [line('No ticket', '', true)];
    if (outcome === 'denied') return [line('Refund denied', '', true)];
    if (outcome === 'refunded') return [line('Refund', `−${PRICE} €`)];
    if (outcome === 'owned') return [line('Already yours', '')];
    return [outcome === 'taken' ? line(`Seat ${seat} sold out`, '') : paid];
  });
}

/** @type {(customer: Customer, lines: ReceiptLine[], box: Footprint) => DrawnPart} */
function person({ node, pending, hasGivenUp, timer }, lines, { x, y, scale }) {
  const isWaiting = pending.length > 0;
  const isUpset = hasGivenUp || lines.some(line => line.isHarm);
  const isHappy = !isUpset && !isWaiting && Boolean(lines.at(-1)?.isGood);
  const thought = hasGivenUp ? 'gave up' : isWaiting ? 'waiting…' : '';

  return part(
    [
      'customer',
      NAMES[node].toLowerCase(),
      isUpset && 'upset',
      isHappy && 'happy',
      x > MIDDLE && 'mirrored',
    ],
    { key: node, x, y, scale },
    part('figure', null, part('face')),
    part('name', null, NAMES[node]),
    thought !== '' &&
      part(
        ['thought', hasGivenUp && 'harm'],
        null,
        part('words', null, thought),
        timer !== undefined && part('timer', { left: timer }),
      ),
  );
}

/** @type {(customer: Customer, lines: ReceiptLine[], box: Footprint) => DrawnPart} */
function receipt({ node }, lines, { x, scale }) {
  const rows = lines.map(({ what, amount, isHarm }, key) =>
    part(
      ['item', isHarm && 'harm'],
      { key },
      part('what', null, isHarm ? `✗ ${what}` : what),
      part('amount', null, amount),
    ),
  );

  return part('receipt', { key: node, x, y: RECEIPT_TOP, scale }, ...rows.slice(-LINES_MAX));
}

/** @type {(ownersOf: (seat: string) => Customer[], place: object) => DrawnPart} */
function hall(ownersOf, place) {
  const seats = SEATS.map(seat => {
    const owners = ownersOf(seat).map(({ node }) =>
      part(['figure', NAMES[node].toLowerCase()], { key: node }),
    );

    return part(
      ['seat', owners.length > 1 && 'harm'],
      { key: seat },
      part('sitters', null, ...owners),
      part('chair', null, seat),
    );
  });
  return part('hall', place, ...seats);
}

/** @type {(crowd: Snapshot['crowd'], box: Footprint) => DrawnPart} */
function crowd({ served, turnedAway, gone }, { x, y }) {
  const fans = Array.from({ length: 7 }, (_, key) => part('figure', { key }));

  return part(
    'fans',
    { x, y },
    part('group', null, ...fans),
    part(
      'tally',
      null,
      served > 0 && part('served', null, `${served} saw the map`),
      turnedAway > 0 && part('away', null, `${turnedAway} told “busy”`),
      gone > 0 && part(['left', 'harm'], null, `${gone} gave up`),
    ),
  );
}
