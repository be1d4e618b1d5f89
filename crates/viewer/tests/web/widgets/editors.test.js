/** Compares the text CRDT with Automerge on seeded edits, and does the lesson's tasks. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { diff, splice } from '../../../web/widgets/editors/edit.js';
import { replay } from '../../../web/widgets/editors/model.js';
import { Sequence } from '../../../web/widgets/editors/sequence.js';
import { onEachDevice, PACKAGES, part } from './harness.js';

const Automerge = createRequire(PACKAGES)('@automerge/automerge');
const ACTORS = ['aa', 'bb', 'cc'];

/** Returns a seeded generator of integers below a limit. */
const seeded = seed => limit => (seed = (seed * 48271) % 0x7fffffff) % limit;

function randomEdit(random, text, alphabet) {
  const { length } = [...text];
  const at = random(length + 1);
  const insert = Array.from({ length: 1 + random(3) }, () => alphabet[random(alphabet.length)]);
  const remove = random(Math.min(3, length - at) + 1);
  return { at, remove, insert: remove > 0 && random(2) ? '' : insert.join('') };
}

test('three devices converge, and each edit lands where it was typed', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = seeded(seed);
    const devices = ACTORS.map(actor => new Sequence(actor));
    for (let step = 0; step < 30; step++) {
      const device = devices[random(3)];
      const expected = splice(device.text, randomEdit(random, device.text, [...'ab 🥛🥚\n']));
      device.edit(diff(device.text, expected, random(expected.length + 1)));
      assert.equal(device.text, expected, `seed ${seed}`);
      if (random(3) === 0) device.merge(devices[random(3)]);
    }
    for (const device of devices) for (const other of devices) device.merge(other);
    for (const device of devices) assert.deepEqual(device.characters, devices[0].characters);
  }
});

test('the text and its IDs match Automerge', () => {
  const empty = Automerge.from({ text: '' }, { actor: '00' });
  for (let seed = 1; seed <= 40; seed++) {
    const random = seeded(seed);
    const ours = ACTORS.map(actor => new Sequence(actor));
    const theirs = ACTORS.map(actor => Automerge.clone(empty, { actor }));
    for (let step = 0; step < 30; step++) {
      const device = random(3);
      if (random(3) === 0) {
        const other = (device + 1 + random(2)) % 3;
        ours[device].merge(ours[other]);
        theirs[device] = Automerge.merge(theirs[device], theirs[other]);
      } else {
        const edit = randomEdit(random, ours[device].text, 'abcdefghijklmnopqrstuvwxyz');
        ours[device].edit(edit);
        theirs[device] = Automerge.change(theirs[device], doc => {
          Automerge.splice(doc, ['text'], edit.at, edit.remove);
          Automerge.splice(doc, ['text'], edit.at, 0, edit.insert);
        });
      }
      assert.equal(ours[device].text, theirs[device].text, `seed ${seed}, step ${step}`);
    }
    // Automerge spends its first counter on creating the text object.
    ours[0].visible.forEach(({ id }, at) =>
      assert.equal(`${id.counter + 1}@${id.author}`, Automerge.getCursor(theirs[0], ['text'], at)));
  }
});

test('the lesson’s Automerge example prints what it says', () => {
  const listing = new URL('../../../../../guide/listings/automerge/merge.js', import.meta.url);
  const input = readFileSync(listing, 'utf8');
  const output = execFileSync(process.execPath, ['--input-type=module'], { input, cwd: PACKAGES });
  assert.equal(String(output), input.split('// ').at(-1));
});

test('the caret decides which repeated letter was edited', () => {
  assert.deepEqual(diff('helo', 'hello', 3), { at: 2, remove: 0, insert: 'l' });
  assert.deepEqual(diff('helo', 'hello', 4), { at: 3, remove: 0, insert: 'l' });
  assert.deepEqual(diff('hello', 'helo', 2), { at: 2, remove: 1, insert: '' });
});

test('devices can agree on text that nobody wanted', () => {
  const deletes = [0, 1].map(device => ({ device, at: 0, remove: 1, insert: '' }));
  assert.equal(replay('positions', [...deletes, 'sync']).outcome, 'garbled');
  assert.equal(replay('last-writer', [...deletes, 'sync']).outcome, 'lucky');
  const prepends = ['ba', '21'].flatMap((keys, device) =>
    [...keys].map(insert => ({ device, at: 0, remove: 0, insert })));
  assert.deepEqual(replay('ids', [...prepends, 'sync'], '').texts, ['1a2b', '1a2b']);
});

onEachDevice('editors', widget => {
  const field = author => `.device.by-${author} textarea`;
  const notes = () => widget.page.run(`[${part(field('A'))}.value, ${part(field('B'))}.value]`);
  const pressKey = async (windowsVirtualKeyCode, times) => {
    for (let count = 0; count < times; count++) for (const type of ['keyDown', 'keyUp']) {
      await widget.page.send('Input.dispatchKeyEvent', { type, windowsVirtualKeyCode });
    }
  };
  /** Clicks past the end of a note, and edits it one key at a time. */
  const type = async (author, keys, { left = 0, backspace = 0 } = {}) => {
    await widget.click(field(author), 0.9);
    await pressKey(37, left);
    await pressKey(8, backspace);
    for (const text of keys) await widget.page.send('Input.insertText', { text });
  };
  const press = async (label, status, alice, bob = alice) => {
    await widget.press(label);
    await widget.shows(status, '.status');
    assert.deepEqual(await notes(), [alice, bob]);
  };

  test('lose an edit, garble it, then merge it', async () => {
    await type('A', 'oat ', { left: 4 });
    await type('B', ' and tea');
    assert.ok(!(await widget.controls()).includes('Positions'));
    await press('Sync', 'Alice’s edit is lost', 'Buy milk and tea');
    assert.ok(!(await widget.controls()).includes('Character IDs'));
    await press('Positions', 'disagree', 'Buy oat  and teamilk', 'Buy oat milk and tea');
    await press('Character IDs', 'they agree', 'Buy oat milk and tea');
    await widget.shows('9B: ␣ after 8A', '.device.by-B .messages');
  });

  test('the introduction types both edits, and leaves the sync to the reader', async () => {
    assert.deepEqual(await notes(), ['Buy milk', 'Buy milk']);
    await widget.open('editors', { autoplay: true });
    await widget.shows('Each has edits', '.status');
    assert.deepEqual(await notes(), ['Buy oat milk', 'Buy milk and tea']);
    await press('Sync', 'Alice’s edit is lost', 'Buy milk and tea');
  });

  test('type after a tombstone, then merge into nonsense', async () => {
    await widget.reach('give-every-character-an-id');
    await widget.press('Character IDs');
    await type('A', '', { backspace: 4 });
    await type('B', 'shake');
    await press('Sync', 'they agree', 'Buy shake');
    assert.equal(await widget.text('.device.by-B del'), 'm5A');
    await widget.checkAccessibility();
    await press('Start over', 'offline', 'Buy milk');
    await type('A', 'tea', { backspace: 4 });
    await type('B', 'jam', { backspace: 4 });
    await press('Sync', 'they agree', 'Buy jamtea');
  });
});
