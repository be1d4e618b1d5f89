/** Draws the tenants, the router and the cells while an accident spreads through them. */
import { svg } from '../frame.js';
import { between, label } from '../scene.js';
import { POISONOUS_TENANT, REGIONS, TENANTS, tenantsDown } from './model.js';

/**
 * @import { Cell, Fleet } from './model.js'
 * @typedef {{ x: number, y: number }} Point
 * @typedef {{ left: number, width: number }} Column
 */

export const HEIGHT = 280;
const LEFT = 38;
const TENANT_ROWS = 4;
const ROUTER_Y = 98;
const CELL_Y = 138;
const REGION_Y = [176, 212];
const DATABASE_Y = 252;

/** @param {Fleet[]} states @param {number} width @param {number} progress */
export function drawAccident(states, width, progress) {
  const position = progress * (states.length - 1);
  const fleet = states[Math.floor(position)];
  const down = tenantsDown(fleet);
  const columnWidth = (width - LEFT) / fleet.cells.length;
  const columns = fleet.cells.map((_, index) =>
    ({ left: LEFT + index * columnWidth + 2, width: columnWidth - 4 }));
  const isPoisoned = states.some(state => state.crashed);
  return [
    label(LEFT + 2, 13, `${TENANTS} tenants`, 'start'),
    label(width - 2, 13, `${down.length} down`, down.length > 0 ? 'end bad' : 'end'),
    ['East', 'West'].map((name, region) => label(0, REGION_Y[region] + 4, name, 'start')),
    fleet.cells.map((cell, index) => [
      drawCell(cell, index, columns[index]),
      cell.tenants.map(tenant => drawTenant(
        tenantPoint(tenant, cell, columns[index]),
        down.includes(tenant),
        isPoisoned && tenant === POISONOUS_TENANT)),
    ]),
    drawRouter(fleet, width),
    drawAttack(fleet, states[Math.ceil(position)], columns, position % 1),
  ];
}

/** @param {number} tenant @param {Cell} cell @param {Column} column @returns {Point} */
function tenantPoint(tenant, { tenants }, column) {
  const index = tenants.indexOf(tenant);
  const x = spread(Math.floor(index / TENANT_ROWS), tenants.length / TENANT_ROWS, column);
  return { x, y: 28 + index % TENANT_ROWS * 15 };
}

/** @param {number} server @param {Cell} cell @param {Column} column @returns {Point} */
function serverPoint(server, { servers }, column) {
  const perRegion = servers.length / REGIONS;
  const y = REGION_Y[Math.floor(server / perRegion)];
  return { x: spread(server % perRegion, perRegion, column), y };
}

/** @type {(index: number, count: number, column: Column) => number} */
const spread = (index, count, { left, width }) =>
  left + width / 2 + (index - (count - 1) / 2) * Math.min((width - 4) / count, 44);

/** @type {(point: Point, size: number) => SVGElement} */
const cross = ({ x, y }, size) => svg('path', {
  class: 'cross',
  d: `M${x - size} ${y - size}l${2 * size} ${2 * size}m0 ${-2 * size}l${-2 * size} ${2 * size}`,
});

/** @param {Point} point @param {boolean} isDown @param {boolean} isPoisonous */
function drawTenant(point, isDown, isPoisonous) {
  if (isDown && !isPoisonous) return cross(point, 4);

  const { x, y } = point;
  return svg('g', { class: isPoisonous ? 'poison' : 'tenant' },
    svg('circle', { cx: x, cy: y - 3.5, r: 3 }),
    svg('path', { d: `M${x - 5.5} ${y + 6}a5.5 5.5 0 0 1 11 0z` }));
}

/** @param {Fleet} fleet @param {number} width */
function drawRouter({ isRouterUp }, width) {
  return svg('g', { class: isRouterUp ? 'router' : 'router down' },
    svg('rect', { x: LEFT + 2, y: ROUTER_Y, width: width - LEFT - 4, height: 22, rx: 6 }),
    label((LEFT + width) / 2, ROUTER_Y + 16, isRouterUp ? 'Router: tenant → cell' : 'Router down'));
}

/** @param {Cell} cell @param {number} index @param {Column} column */
function drawCell(cell, index, column) {
  const { left, width } = column;
  const middle = left + width / 2;
  const isDown = !cell.isDatabaseUp || !cell.servers.includes(true);
  const height = HEIGHT - CELL_Y - 2;
  return [
    svg('path', { class: 'link', d: `M${middle} 84V${CELL_Y}` }),
    svg('g', { class: isDown ? 'cell down' : 'cell' },
      svg('rect', { x: left, y: CELL_Y, width, height, rx: 8 }),
      label(middle, CELL_Y + 17, `Cell ${index + 1}`)),
    cell.servers.map((isUp, server) => drawServer(serverPoint(server, cell, column), isUp)),
    drawDatabase({ x: middle, y: DATABASE_Y }, cell.isDatabaseUp),
  ];
}

/** @param {Point} point @param {boolean} isUp */
function drawServer(point, isUp) {
  const { x, y } = point;
  return svg('g', { class: isUp ? 'machine' : 'machine down' },
    svg('rect', { x: x - 9, y: y - 13, width: 18, height: 26, rx: 3 }),
    isUp ? svg('path', { d: `M${x - 5} ${y - 6}h10m-10 5h10` }) : cross(point, 4));
}

/** @param {Point} point @param {boolean} isUp */
function drawDatabase({ x, y }, isUp) {
  return svg('g', { class: isUp ? 'machine' : 'machine down' },
    svg('path', { d: `M${x - 17} ${y - 11}v24a17 5 0 0 0 34 0v-24` }),
    svg('ellipse', { cx: x, cy: y - 11, rx: 17, ry: 5 }),
    isUp ? label(x, y + 11, 'DB') : cross({ x, y: y + 6 }, 5));
}

/**
 * Draws the request or migration that is about to turn `fleet` into `next`.
 * @param {Fleet} fleet @param {Fleet} next @param {Column[]} columns @param {number} progress
 */
function drawAttack(fleet, next, columns, progress) {
  if (next === fleet) return null;
  /** @type {(from: Point, to: Point) => SVGElement} */
  const fly = (from, to) => svg('circle', {
    class: 'poison', r: 7, cx: between(from.x, to.x, progress), cy: between(from.y, to.y, progress),
  });
  if (next.crashed) {
    const cell = fleet.cells[next.crashed.cell];
    const column = columns[next.crashed.cell];
    const from = fleet.crashed
      ? serverPoint(fleet.crashed.server, cell, column)
      : tenantPoint(POISONOUS_TENANT, cell, column);
    return fly(from, serverPoint(next.crashed.server, cell, column));
  }
  return columns
    .filter((_, index) => fleet.cells[index].isDatabaseUp && !next.cells[index].isDatabaseUp)
    .map(({ left, width }) => fly({ x: 0, y: DATABASE_Y }, { x: left + width / 2, y: DATABASE_Y }));
}
