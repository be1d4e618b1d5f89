/** An incident's traces as a waterfall, with the selected call in full beneath it. */

import { fill, h } from '../dom.js';
import { basics } from '../requests/details.js';
import { adopt, backgroundItem, callItem } from '../requests/items.js';
import { Waterfall } from '../requests/waterfall.js';

/** @typedef {import('./types.js').Trace} Trace */

/** Traces start expanded if no more than this many match. */
const EXPANDED_MAX = 4;

/** @param {Trace[]} traces */
export function traceList(traces) {
  const details = h('div', { className: 'selection' });
  const waterfall = new Waterfall(item => {
    waterfall.reveal(item);
    fill(details, basics(item));
  });
  waterfall.show(traces.map(traceItem), () => traces.length <= EXPANDED_MAX);
  return h('section', null, h('h2', null, `Traces (${traces.length})`), waterfall.element, details);
}

/** @param {Trace} trace */
function traceItem({ request, calls }) {
  const items = calls.map(it => ({ ...callItem(it), who: `${it.to}#${it.connection}` }));
  if (!request) return backgroundItem(items);
  const root = { ...callItem(request), who: request.to };
  root.hasFailed ||= items.some(it => it.hasFailed);
  for (const item of items) adopt(root, item);
  return root;
}
