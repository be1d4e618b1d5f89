/** Meets every goal of every widget in the lessons, checks its result, and reloads. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { PAGES, figuresOf } from '../tour-assets.js';
import { TOUCH, Widget, part } from './harness.js';

const widget = new Widget();
before(() => widget.start(TOUCH));
after(() => widget.close());

const times = (count, step) => Array(count).fill(step);
const slide = (selector, fraction) => () => widget.click(selector, fraction);
const type = (selector, text) => () => widget.type(selector, text);
const pressIn = (group, name) => () => widget.press(name, `[aria-label=${group}]`);
const reach = anchor => () => widget.reach(anchor);
const choose = index => () => widget.page.run(`(menu => {
  menu.selectedIndex = ${index};
  menu.dispatchEvent(new Event('change'));
})(${part('select')})`);

const COIN_DEFENCES = ['Signatures', 'Spent-coin', 'Hash links', 'Work', 'Confirmations'];
const COIN_RACE = [
  '60%', 'Spend coin C', 'Edit payment C', 'Mine block 4', ...times(5, 'Add block'), 'Publish',
];
const FORGERY = [pressIn('Alice', 'Publish'), 'Bob fetches', 'Tamper', 'Carol fetches'];

/**
 * For each of a widget's goals, the steps that meet it with the last one, and a part of its result.
 * A step that is a string presses that button.
 */
const SOLUTIONS = {
  cells: [[['Poison request', '6 cells'], '8 of 48 tenants are down']],
  choosing: [[[reach('losing-a-region'), choose(1), choose(2)], 'No wrong response']],
  coin: [[[reach('mining-in-secret'), ...COIN_DEFENCES, ...COIN_RACE], 'Stolen!']],
  content: [[[reach('the-name-checks-the-file'), ...FORGERY], 'a forgery']],
  editors: [[[type('.by-A textarea', 'Tea'), type('.by-B textarea', 'Jam'), 'Sync'], 'is lost']],
  gossip: [[['Spread', slide('[name=loss]', 0.62)], 'although 50% of the messages were lost']],
  // Mining the block again is out of any browser's reach.
  header: [],
  ids: [
    [['Take'], 'IDs were issued twice'],
    [['Next', 'UUIDv7', 'Take'], 'one shard takes every insert'],
    [['Next', 'Take', 'Set B', 'Take'], 'the same milliseconds'],
  ],
  indexes: [
    [['Slow shard 2', 'Log in Ann'], 'a shard that had nothing'],
    [['Next', 'Sign up Fay', 'Log in Fay'], 'but Fay has signed up'],
    [['Next', 'Sign up Fay', 'Sign up Fay'], 'Fay has 2 accounts'],
  ],
  liar: [[['Send', 'Tell S3: Bob', 'Send'], 'You sold the ticket twice']],
  odds: [[['Race again', slide('[name=wait]', 0.46)], 'Safe enough']],
  reentrancy: [[['1×', 'Finish', '3×', 'Finish', '2×', 'Finish'], 'The vault is empty']],
  regions: [[[slide('input', 0.25)], 'overwrote Alice’s']],
  rollup: [[['Post', 'Withdraw', 'Rob Alice', 'Post', 'Withdraw'], 'You got away with']],
  schemas: [[['Upgrade billing', 'Next', 'Upgrade checkout', 'Next', 'Next'], 'Upgraded without']],
  stake: [
    [['A: Both', 'B: Side 2', 'Next', 'Next'], 'The double votes are signed'],
    [['Start over', 'B: Side 2', 'C: Side 2', ...times(4, 'Wait')], 'Nobody broke a rule'],
  ],
  windows: [[
    [reach('publish-then-correct'), 'Event time', slide('[name=lateness]', 0.45)],
    'Fast, and right in the end',
  ]],
};

async function take(step) {
  await (typeof step === 'string' ? widget.press(step) : step());
  await widget.page.until(`${part()}.ariaBusy !== 'true'`);
}

/** How many goals the widget shows as done, above its title. */
async function countDone(total) {
  const mark = await widget.page.run(`${part('.done-mark')}.textContent`);
  return mark === '✓ Done' ? total : Number(/\d+/.exec(mark) ?? 0);
}

test('every widget in a lesson has its solutions here', () => {
  const shown = PAGES.flatMap(figuresOf).filter(name => name.startsWith('widgets/'));
  assert.deepEqual(new Set(shown), new Set(Object.keys(SOLUTIONS).map(name => `widgets/${name}`)));
});

for (const [name, goals] of Object.entries(SOLUTIONS)) {
  test(`${name}: each goal can be met, and stays done without its result`, async () => {
    await widget.open(name);

    for (const [index, [steps, result]] of goals.entries()) {
      for (const step of steps) {
        assert.equal(await countDone(goals.length), index, `done too early: ${result}`);
        await take(step);
      }
      await widget.shows(result, '.status');
      assert.equal(await countDone(goals.length), index + 1, `not done: ${result}`);
    }
    await widget.checkWording();
    await widget.checkAccessibility();

    await widget.load(name);
    const status = await widget.text('.status');
    assert.equal(await countDone(goals.length), goals.length);
    assert.deepEqual(goals.filter(([, result]) => status.includes(result)), []);
    assert.deepEqual(widget.page.problems.splice(0), []);
  });
}

const stored = () => widget.page.run('Object.keys(localStorage)');

/**
 * An instruction that meets a goal, a part of its result, the steps that only repeat it, and the
 * reader's own way to lose the goal and meet it again.
 */
const DEMONSTRATIONS = {
  content: [
    'Publish; Bob fetches; Tamper; Carol', 'a forgery',
    [], [reach('the-name-checks-the-file'), 'Start over', ...FORGERY],
  ],
  gossip: [
    'Loss = 50; Spread', 'although 50%',
    ['Spread'], [slide('[name=loss]', 0.1), slide('[name=loss]', 0.62)],
  ],
  ids: [
    'Challenge 2; UUIDv7; Take', 'one shard takes every insert',
    ['Take'], ['Try it yourself', 'UUIDv7', 'Take'],
  ],
  indexes: [
    'Challenge 1; Slow shard 2; Log in Ann', 'a shard that had nothing',
    ['Log in Ann', 'Global index', 'Global index', 'Log in Ann'],
    ['Slow shard 2', 'Slow shard 2', 'Log in Ann'],
  ],
  liar: [
    'Tell S3: Bob; Send', 'You sold the ticket twice',
    ['Send'], ['Tell S3: Alice', 'Tell S3: Bob', 'Send'],
  ],
  stake: [
    'A: Both; B: Side 2; Next; Next', 'The double votes are signed',
    ['Next'], ['Start over', 'A: Both', 'B: Side 2', 'Next', 'Next'],
  ],
  windows: [
    'Event = on; Allowed = 110', 'Fast, and right in the end',
    ['Replay'], ['Event', 'Event'],
  ],
};

for (const [name, [instruction, result, repeats, ownSteps]] of Object.entries(DEMONSTRATIONS)) {
  test(`${name}: a goal that an instruction has met only counts after it was lost`, async () => {
    await widget.open(name);
    await widget.reach('the-name-checks-the-file');
    await widget.instruct(instruction);
    await widget.shows(result, '.status');

    // A new section makes some widgets check their goal again.
    await widget.click('.title');
    await widget.reach('somebody-has-to-keep-it');
    await widget.reach('publish-then-correct');
    for (const step of repeats) await take(step);
    assert.deepEqual(await stored(), []);

    for (const step of ownSteps) await take(step);
    assert.equal((await stored()).length, 1);
  });
}

test('a demonstrated problem reveals its remedy', async () => {
  await widget.open('ids');
  await widget.instruct(DEMONSTRATIONS.ids[0]);
  assert.ok((await widget.controls()).includes('Shard by hash'));
  assert.doesNotMatch(await widget.text('.goal'), /✓/);
});

/** Steps that do other harm than the goal asks for, and a part of their result. */
const OTHER_HARM = {
  content: [
    [reach('somebody-has-to-keep-it'), pressIn('Alice', 'Publish'), 'Go offline', 'Wait', 'Carol'],
    '',
  ],
  editors: [[
    reach('why-the-obvious-ways-fail'), 'Positions',
    type('.by-A textarea', 'Buy oat milk'), type('.by-B textarea', 'Buy milk and tea'), 'Sync',
  ], 'The notes disagree'],
  liar: [[
    reach('the-rules'), 'Add a fourth', 'Alice trusts', 'Tell Alice: Bob', 'Send',
  ], 'You fooled Alice'],
};

for (const [name, [steps, result]] of Object.entries(OTHER_HARM)) {
  test(`${name}: other harm doesn't meet the goal`, async () => {
    await widget.open(name);
    for (const step of steps) await take(step);
    await widget.shows(result, '.status.bad');
    assert.equal(await countDone(1), 0);
  });
}
