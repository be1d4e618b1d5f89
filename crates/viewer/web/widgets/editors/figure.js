/** The local-first figure: two offline editors, and three ways to merge what was typed in them. */
import { fill, h } from '../../dom.js';
import { button, card, redraw, row, Status } from '../frame.js';
import { Goal } from '../goal.js';
import { Growth } from '../growth.js';
import { introduce } from '../intro.js';
import { drawDevice } from './device.js';
import { diff } from './edit.js';
import { INITIAL_TEXT, NAMES, replay } from './model.js';
import { narrate } from './narration.js';

/** @import { Options } from '../load.js' */
/** @import { Move, Strategy } from './model.js' */

const POSITIONS = 'why-the-obvious-ways-fail';
const IDS = 'give-every-character-an-id';

/** @type {[Strategy, string][]} */
const STRATEGIES = [
  ['last-writer', 'Last writer wins'],
  ['positions', 'Positions'],
  ['ids', 'Character IDs'],
];

const FIRST_EDITS = [
  { device: 0, at: INITIAL_TEXT.indexOf('milk'), text: 'oat ' },
  { device: 1, at: INITIAL_TEXT.length, text: ' and tea' },
];
const KEYSTROKE_MS = 260;

/** @param {Options} options */
export function mount({ autoplay }) {
  const figure = new Figure();
  figure.draw();
  if (autoplay) introduce(figure.element, typeEdits(figure));
  return figure.element;
}

/** Types in both notes, and leaves the sync to the reader. @param {Figure} figure */
function* typeEdits(figure) {
  const caption = 'Alice and Bob are both offline, and each is editing a copy of the same note.';
  for (const { device, at, text } of FIRST_EDITS) {
    for (const [offset, insert] of [...text].entries()) {
      figure.play({ device, at: at + offset, remove: 0, insert }, caption);
      yield KEYSTROKE_MS;
    }
  }
  figure.draw();
}

class Figure {
  /** @type {Move[]} */
  moves = [];
  note = replay('last-writer', []);
  growth = new Growth([POSITIONS, IDS]);
  fields = NAMES.map((_, device) =>
    h('textarea', { rows: 2, maxLength: 120, oninput: () => this.onInput(device) }));
  internals = NAMES.map(() => h('div', { className: 'internals' }));
  strategies = h('div', { className: 'row strategies', role: 'group', ariaLabel: 'How to merge' });
  goal = new Goal('editors', 'Your goal: make a sync lose someone’s edit.');
  status = new Status();
  caveat = h('p', { className: 'muted', hidden: true },
    'Edits made after a sync were replayed at the same positions, although the text there may '
    + 'now be different. Start over for an exact comparison.');
  element = card('editors', 'One note, two offline editors',
    this.goal,
    this.strategies,
    this.status.element,
    h('div', { className: 'devices' }, NAMES.map((name, device) =>
      h('div', { className: `device by-${name[0]}` },
        h('label', null, `${name}’s note`, this.fields[device]),
        this.internals[device]))),
    row(
      button('Sync', () => this.play('sync'), { className: 'primary' }),
      button('Start over', () => this.restart(this.note.strategy, []), { 'data-later': '' })),
    this.caveat);

  constructor() {
    this.growth.follow(this.element, () => this.draw());
  }

  /** @param {number} device */
  onInput(device) {
    const { value, selectionEnd } = this.fields[device];
    const before = this.note.texts[device];
    if (value !== before) this.play({ device, ...diff(before, value, selectionEnd) });
  }

  /** @param {Move} move @param {string} [caption] */
  play(move, caption) {
    // A repeated sync changes nothing, and would hide the first one's result in a replay.
    if (move === 'sync' && this.note.outcome) return;
    this.moves.push(move);
    this.note.play(move);
    this.draw(caption);
  }

  /** @param {Strategy} strategy @param {Move[]} moves */
  restart(strategy, moves) {
    this.moves = moves;
    this.note = replay(strategy, moves);
    this.caveat.hidden = !moves.slice(1, -1).includes('sync');
    this.draw();
  }

  /** @param {string} [caption] Replaces the usual narration. */
  draw(caption) {
    const { note, growth } = this;
    if (note.outcome === 'lost') growth.reach(POSITIONS);
    if (note.outcome === 'diverged' || note.outcome === 'garbled') growth.reach(IDS);

    this.element.classList.toggle('plain', !growth.has(POSITIONS));
    redraw(this.strategies, STRATEGIES.map(([strategy, label]) =>
      button(label, () => this.restart(strategy, this.moves), {
        hidden: strategy === 'ids' && !growth.has(IDS),
        'aria-pressed': String(strategy === note.strategy),
      })));

    this.fields.forEach((field, device) => {
      // Setting the value would interrupt a keyboard that is composing a character.
      if (field.value !== note.texts[device]) field.value = note.texts[device];
      fill(this.internals[device], drawDevice(note, device));
    });
    const [text, tone] = caption ? [caption] : narrate(note);
    // Screen readers would otherwise repeat the status on every keystroke.
    if (text !== this.status.element.textContent) this.status.show(text, tone);
    this.goal.check(note.outcome === 'lost');
  }
}
