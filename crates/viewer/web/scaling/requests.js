/**
 * Moves sampled requests along their hops. Time spent at a machine is real. Travel between
 * machines is slowed down, because it would otherwise take less than one frame.
 */
import { GROUPS, centre } from './layout.js';
import { drawCross } from './machines.js';
import { SECOND } from './numbers.js';

/**
 * @import { Sheet } from '../sheet.js'
 * @import { Layout, Point } from './layout.js'
 * @typedef {{ request: Scaling.Request, stops: (Point & { at: number })[] }} Journey
 * @typedef {Scaling.Request['kind'] | Scaling.Request['outcome']} Mark
 */

const TRAVEL = 0.36 * SECOND;
const RESPONSE = 0.7 * SECOND;

/** @type {(request: Scaling.Request, board: Scaling.Board, layout: Layout) => Journey} */
export function journey(request, board, { cards, cells }) {
  const region = board.machines[request.hops[0]?.machine]?.region ?? 0,
    users = cards.find(card => card.tier === 'users' && card.region === region) ?? cards[0],
    // This spreads requests sideways, the same way in every frame.
    spread = (request.start % 101) / 100 - 0.5,
    home = { x: centre(users).x + spread * Math.min(users.w, 120), y: users.y + users.h },
    hops = request.hops.filter(hop => board.machines[hop.machine].tier !== 'users'),
    travel = TRAVEL * Math.min(1, 7 / hops.length);
  // Leaving early puts the request at its app server at about the right time.
  let at = request.start - 2 * travel,
    clock = request.start;
  // A delivery starts at the app server that queued it.
  const stops = request.kind === 'delivery' && hops.length ? [] : [{ ...home, at }];
  /** Parallel hops overlap, so only new time counts. @type {(until: number) => number} */
  const advance = until => {
    const elapsed = Math.max(0, Math.min(until, request.end) - clock);
    clock += elapsed;
    return (at += elapsed);
  };
  for (const [nth, hop] of hops.entries()) {
    const cell = cells[hop.machine],
      next = cells[hops[nth + 1]?.machine],
      door = { x: centre(cell).x + spread * Math.min(cell.w / 2, 24), y: cell.y - 3 };
    if (hop.machine !== hops[nth - 1]?.machine) at += travel;
    stops.push({ ...door, at: advance(hop.at) });
    stops.push({ ...door, at: advance(hop.at + hop.wait + hop.work) });
    if (next && !GROUPS.includes(board.machines[hop.machine].tier)) {
      // The request passes through a service, and leaves it along a wire.
      const y = next.y > cell.y ? cell.y + cell.h : centre(cell).y;
      stops.push({ x: centre(cell).x, y, at: (at += travel / 3) });
    }
  }
  stops.push({ ...stops[stops.length - 1], at: advance(request.end) });
  stops.push({ ...home, at: at + RESPONSE });
  return { request, stops };
}

/** @type {(journey: Journey, time: number) => (Point & { mark: Mark }) | null} */
export function position({ request, stops }, time) {
  const next = stops.findIndex(stop => stop.at > time);
  if (next < 1) return null;
  const [from, to] = [stops[next - 1], stops[next]],
    share = (time - from.at) / (to.at - from.at),
    isResponse = next === stops.length - 1,
    // Responses swing outwards, to stay clear of the requests.
    swing = isResponse ? Math.sin(share * Math.PI) * Math.min(110, (from.y - to.y) * 0.8) : 0;
  return {
    x: from.x + (to.x - from.x) * share + (from.x < to.x ? -swing : swing),
    y: from.y + (to.y - from.y) * share,
    mark: isResponse ? request.outcome : request.kind,
  };
}

/** @type {(sheet: Sheet, dot: Point & { mark: Mark }, r: number) => void} */
export function drawMark(sheet, { x, y, mark }, r) {
  const tip = r * 1.3,
    diamond = [x - tip, y, x, y - tip, x, y + tip, x + tip, y, x, y + tip, x, y - tip];
  switch (mark) {
    case 'read': return sheet.disc('front', x, y, r, { fill: 'violet', stroke: 'page' });
    case 'write': return sheet.areas('front', diamond, 'plum');
    case 'photo':
      return sheet.rect('front', x - r, y - r, 2 * r, 2 * r, { fill: 'cyan', stroke: 'page', r: 2 });
    case 'delivery': return sheet.areas('front', [x - r, y - r, x + r, y - r, x, y + r], 'muted');
    case 'ok': return sheet.disc('lines', x, y, r * 0.6, { stroke: 'green', width: 1.5 });
    case 'slow': return sheet.disc('front', x, y, r * 0.9, { stroke: 'amber', width: 3 });
    case 'failed': return drawCross(sheet, x, y, r * 0.8, 'bad');
    case 'wrong':
      sheet.disc('front', x, y, 6.5, { fill: 'ink' });
      return sheet.text('front', x, y, '!', { fill: 'page', size: 11, bold: true, anchor: 'middle' });
  }
}

/** Traces the failure's example request. @type {(s: Sheet, it: Journey, time: number) => void} */
export function drawAffected(sheet, affected, time) {
  const stops = affected.stops.slice(0, -1),
    points = stops.slice(1).flatMap((to, nth) => [stops[nth].x, stops[nth].y, to.x, to.y]),
    dot = position(affected, time);
  sheet.lines('lines', points, { stroke: 'bad', width: 2.5 });
  for (const { x, y } of stops) sheet.disc('front', x, y, 3.5, { fill: 'bad' });
  if (!dot) return;
  sheet.disc('front', dot.x, dot.y, 12, { fill: 'page', stroke: 'bad', width: 2.5 });
  drawMark(sheet, dot, 7);
}
