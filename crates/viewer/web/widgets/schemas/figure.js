/** A figure in which the reader changes a message's schema while orders wait in a queue. */
import { fill, h } from '../../dom.js';
import { Status, button, card, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Scene, picker } from '../scene.js';
import { HEIGHT, drawPipeline } from './drawing.js';
import { advance, isUpgraded, isWrong, start } from './model.js';
import { narrate } from './narration.js';

/** @import { Change, Pipeline, Side } from './model.js' */

/** @type {[Change, string][]} */
const CHANGES = [['add', 'Add'], ['remove', 'Remove'], ['rename', 'Rename'], ['reuse', 'Reuse']];
const MOVE_MS = 500;

export function mount() {
  let pipeline = start('add');
  const scene = new Scene(HEIGHT);
  const goal = new Goal('schemas',
    'Your goal: get both services and the queue to v2 without a wrong bill.');
  const status = new Status();
  const score = h('span', { className: 'muted' });
  /** @type {(side: Side, name: string) => HTMLElement} */
  const upgrade = (side, name) =>
    toggle(`Upgrade ${name}`, false, isOn => show({ ...pipeline, [side]: isOn ? 2 : 1 }));
  const checkout = upgrade('producer', 'checkout');
  const billing = upgrade('consumer', 'billing');

  /** @param {Pipeline} next */
  function show(next) {
    const wasBilled = next.bills.length > pipeline.bills.length;
    pipeline = next;
    checkout.ariaChecked = String(next.producer === 2);
    billing.ariaChecked = String(next.consumer === 2);
    fill(score, `Wrong bills: ${next.bills.filter(isWrong).length}`);
    status.show(...narrate(next, wasBilled));
    goal.check(isUpgraded(next) && !next.bills.some(isWrong));
    scene.show('Checkout and billing with their schemas, and the bytes of the orders between them',
      (width, progress) => drawPipeline(next, width, progress), wasBilled ? MOVE_MS : 0);
  }

  const changes = picker('Change to the schema', CHANGES, 'add', change => show(start(change)));
  changes.dataset.from = 'other-changes';

  show(pipeline);
  return card('schemas', 'Change a field while orders are queued',
    goal,
    changes,
    h('div', { className: 'upgrades' }, checkout, billing),
    scene.element,
    row(
      button('Next order', () => show(advance(pipeline)), { className: 'primary' }),
      button('Start over', () => show(start(pipeline.change))),
      score),
    status.element);
}
