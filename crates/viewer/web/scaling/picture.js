/** Draws the site at one moment: its wires, tiers, machines and requests. */
import { Sheet } from '../sheet.js';
import { textWidth } from '../text.js';
import { plural } from '../words.js';
import { GROUPS, captionHeight, centre } from './layout.js';
import { drawCores, drawMachine, drawQueue, firstFitting } from './machines.js';
import { compact } from './numbers.js';
import { drawAffected, drawMark, journey, position } from './requests.js';
import { statuses } from './status.js';
import { TIERS } from './tiers.js';

/**
 * @import { Card, Layout } from './layout.js'
 * @import { Status } from './status.js'
 */

const WIRES = [
  ['users', 'cdn'], ['users', 'balancer'], ['cdn', 'balancer'], ['balancer', 'storage'],
  ['app', 'database'], ['app', 'cache'], ['app', 'queue'],
  ['queue', 'worker'], ['worker', 'cache'],
];

export class Scene {
  /** @param {Scaling.Board} board @param {Layout} layout @param {Scaling.Report | null} report */
  constructor(board, layout, report) {
    this.board = board;
    this.layout = layout;
    this.report = report;
    this.journeys = report?.requests.map(request => journey(request, board, layout)) ?? [];
    this.affected = report?.failure?.request && journey(report.failure.request, board, layout);
  }

  /** @type {(time: number) => Picture} */
  draw(time) {
    const { width, height, cards } = this.layout,
      sheet = new Sheet(),
      all = statuses(this.board, this.report, time);
    this.#wires(sheet);
    for (const card of cards.filter(it => it.machines.length)) {
      if (card.tier === 'users') this.#users(sheet, card);
      else if (GROUPS.includes(card.tier)) this.#group(sheet, card, all);
      else this.#service(sheet, card, all);
    }
    for (const it of this.journeys) {
      const dot = position(it, time);
      if (dot) drawMark(sheet, dot, width < 500 ? 4 : 5.5);
    }
    if (this.affected) drawAffected(sheet, this.affected, time);
    this.#culprit(sheet);
    return { width, height, shapes: sheet.shapes() };
  }

  /** @param {Sheet} sheet */
  #wires(sheet) {
    const { width, height, cards, cells } = this.layout;
    /** @type {(tier: string, region: number) => Card | undefined} */
    const find = (tier, region) =>
      cards.find(it => it.tier === tier && it.region === region && it.machines.length);
    /** @type {(from?: Card, to?: Card) => void} */
    const connect = (from, to) =>
      from && to && sheet.lines('back', wire(from, to), { stroke: 'rule', width: 2 });
    for (const region of this.board.regions.keys()) {
      for (const [from, to] of WIRES) connect(find(from, region), find(to, region));
      const balancer = find('balancer', region),
        servers = find('app', region)?.machines.map(index => cells[index]) ?? [];
      if (!balancer) continue;
      for (const server of servers.filter(({ y }) => y === servers[0].y)) {
        const points = [centre(balancer).x, balancer.y + balancer.h, centre(server).x, server.y];
        sheet.lines('lines', points, { stroke: 'rule', width: servers.length > 4 ? 1 : 2 });
      }
    }
    if (this.board.regions.length < 2) return;
    sheet.lines('back', [width / 2, 0, width / 2, height], { stroke: 'edge', dash: [2, 5] });
    connect(find('database', 1) ?? find('app', 1), find('database', 0));
    if (!find('balancer', 1)) connect(find('users', 1), find('balancer', 0));
  }

  /** @type {(sheet: Sheet, card: Card) => void} */
  #users(sheet, card) {
    const { regions } = this.board,
      { x } = centre(card),
      feet = card.y + card.h - 2,
      region = regions[card.region],
      name = regions.length > 1 ? firstFitting([`Users in ${region}`, region], card.w, true) : '';
    sheet.text('text', x, feet - 28, name || 'Users', { anchor: 'middle', bold: true });
    for (let nth = -3; nth <= 3; nth++) {
      sheet.disc('bars', x + nth * 18, feet - 15, 4, { fill: 'muted' });
      sheet.rect('bars', x + nth * 18 - 7, feet - 10, 14, 10, { fill: 'muted', r: 4 });
    }
  }

  /** @type {(sheet: Sheet, card: Card, all: Status[]) => void} */
  #service(sheet, card, all) {
    const { name, short, tiny = '' } = TIERS[card.tier],
      [index] = card.machines,
      cell = this.layout.cells[index];
    drawMachine(sheet, 'text', cell, all[index], [[name, short, tiny], this.#summary(card, all)]);
    drawQueue(sheet, cell, all[index].queue / (this.report?.scale ?? 1));
  }

  /** @type {(sheet: Sheet, card: Card, all: Status[]) => void} */
  #group(sheet, card, all) {
    const { x, y, w, h, tier } = card,
      { machines } = this.board,
      hasDatabase = machines.some(it => it.tier === 'database');
    sheet.rect('back', x, y, w, h, { r: 10, fill: 'panel', stroke: 'rule' });
    for (const index of card.machines) {
      const { load, role, queue } = all[index],
        { name, size } = machines[index],
        cell = this.layout.cells[index],
        hostsDatabase = !hasDatabase && tier === 'app' && index === card.machines[0];
      const names = [role || name, name.replace('App server', 'App')],
        // Percentages only appear where all of them fit.
        loads = load !== null && cell.w >= 40 ? [percent(load), '>10×'] : [],
        lines = this.report ? [loads, names] : [names, [size]];
      if (hostsDatabase) lines.push(['+ database', '+ DB']);
      drawMachine(sheet, cell.h > 36 ? 'text' : 'bars', cell, all[index], lines);
      if (this.report) drawQueue(sheet, cell, queue / this.report.scale);
      else drawCores(sheet, cell, parseInt(size) || 0);
    }
    const name = firstFitting([TIERS[tier].name, TIERS[tier].short], w - 10, true),
      isStacked = captionHeight(card) > 20,
      room = w - 12 - (isStacked ? 0 : textWidth(name, 12, true) + 10),
      summary = firstFitting(this.#summary(card, all), room);
    sheet.text('text', x + 7, y + h - (isStacked ? 23 : 10), name, { bold: true });
    sheet.text('text', isStacked ? x + 7 : x + w - 7, y + h - 10, summary, {
      fill: 'muted',
      anchor: isStacked ? 'start' : 'end',
    });
  }

  /** A tier's caption, from longest to shortest. @type {(card: Card, all: Status[]) => string[]} */
  #summary(card, all) {
    const { machines } = card;
    if (!this.report) return shortenings(inventory(card, this.board));
    if (card.tier === 'queue') return this.#backlog(card, all);
    const { usage, scale } = this.report,
      busiest = machines.reduce((a, b) => ((all[b].load ?? -1) > (all[a].load ?? -1) ? b : a)),
      { load, resource } = all[busiest],
      waiting = machines.reduce((sum, index) => sum + all[index].queue, 0),
      hits = machines.flatMap(index => usage[index].hitPercent ?? []),
      hitRate = hits.length ? percent(hits.reduce((a, b) => a + b) / hits.length) : '';
    const parts = [
      hitRate && `${hitRate} hits`,
      load === null ? '' : resource && `${resource} ${percent(load)}`,
      waiting >= 3 * scale * machines.length ? `${compact(Math.round(waiting))} waiting` : '',
    ];
    return [...shortenings(parts), hitRate || (load === null ? '' : percent(load))];
  }

  /** Queued jobs are measured at the workers. @type {(card: Card, all: Status[]) => string[]} */
  #backlog(card, all) {
    const queues = this.board.machines.map(({ tier, region }, index) =>
      tier === 'worker' && region === card.region ? all[index].queue : 0);
    const jobs = compact(Math.round(queues.reduce((a, b) => a + b)));
    return [`${jobs} waiting`, jobs];
  }

  /** @param {Sheet} sheet */
  #culprit(sheet) {
    const index = this.report?.failure?.machine ?? -1;
    if (index < 0) return;
    const { x, y, w, h } = this.layout.cells[index],
      { name } = this.board.machines[index],
      width = textWidth(name, 12, true) + 12,
      left = Math.max(0, Math.min(this.layout.width - width, x + w / 2 - width / 2));
    sheet.rect('front', x - 3, y - 3, w + 6, h + 6, { r: 9, stroke: 'ink', width: 3 });
    // A large machine is easy to spot without a label.
    if (h >= 28) return;
    const top = y + h + 2;
    sheet.rect('gutter', left, top, width, 18, { r: 9, fill: 'ink' });
    sheet.text('gutter', left + width / 2, top + 9, name, {
      fill: 'page',
      bold: true,
      anchor: 'middle',
    });
  }
}

/** For example, "2 shards" and "4 × 8 cores". @type {(c: Card, b: Scaling.Board) => string[]} */
export function inventory({ tier, machines }, board) {
  const { size } = board.machines[machines[0]],
    shards = new Set(machines.map(index => board.machines[index].shard)).size;
  if (!GROUPS.includes(tier)) return size ? [size] : [];
  const total = size ? `${machines.length} × ${size}` : plural(machines.length, 'machine');
  return tier === 'database' && shards > 1 ? [plural(shards, 'shard'), total] : [total];
}

/** @type {(value: number) => string} */
const percent = value => `${Math.round(value)}%`;

/** Joins all the parts, then fewer and fewer. @type {(parts: string[]) => string[]} */
const shortenings = parts =>
  parts.map((_, cut) => parts.slice(0, parts.length - cut).filter(Boolean).join(' · '));

/** @type {(from: Card, to: Card) => number[]} */
function wire(from, to) {
  const [start, end] = [centre(from), centre(to)],
    isBelow = to.y > from.y + from.h;
  if (!isBelow) return [start.x, start.y, end.x, start.y];
  const isStraight = end.x > from.x && end.x < from.x + from.w && from.tier !== 'users';
  return [isStraight ? end.x : start.x, from.y + from.h, end.x, to.y];
}
