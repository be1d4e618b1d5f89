/** The content addressing figure: name a file, publish it, forge it and lose it. */
import { fill, h } from '../../dom.js';
import { toHex } from '../bytes.js';
import { button, card, redraw, row, Status, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { introduce } from '../intro.js';
import { HEADER } from './cid.js';
import { replay } from './model.js';
import { narrate } from './narration.js';
import { drawTree } from './tree.js';

/** @import { Child } from '../../dom.js' */
/** @import { Options } from '../load.js' */
/** @import { Move, Network, Rules } from './model.js' */

const FIRST_TEXT = 'hello world';
const KEYSTROKE_MS = 150;
const PUBLISH_MS = 1800;

/** @param {Options} options */
export async function mount({ autoplay }) {
  const figure = new Figure();
  await figure.update([]);
  if (autoplay) introduce(figure.element, shareFile(figure));
  return figure.element;
}

/** Alice finishes typing her file and publishes it, and Carol fetches it. @param {Figure} figure */
function* shareFile(figure) {
  for (let length = 'hello'.length; length <= FIRST_TEXT.length; length++) {
    figure.field.value = FIRST_TEXT.slice(0, length);
    figure.update([]);
    yield KEYSTROKE_MS;
  }
  figure.update(['publish']);
  yield PUBLISH_MS;
  figure.update(['publish', 'carol-fetches']);
}

class Figure {
  /** @type {Move[]} */
  moves = [];
  /** @type {Rules} */
  rules = { verify: false, pin: false };
  revision = 0;
  field = h('input', { value: FIRST_TEXT, maxLength: 200, oninput: () => this.update([]) });
  address = h('div', { className: 'address' });
  people = h('div', { className: 'people' });
  tree = h('div');
  goal = new Goal('content', 'Your goal: make Carol accept a forgery, or lose the file.');
  status = new Status();
  element = card('content', 'Share a file without a server',
    this.goal,
    h('label', null, 'Alice’s file', this.field),
    this.address,
    row(
      this.ruleSwitch('Check hashes', 'verify'),
      this.ruleSwitch('Bob pins', 'pin'),
      button('Wait two days', () => this.update([...this.moves, 'wait'])),
      button('Start over', () => this.update([]))),
    this.status.element,
    h('div', { className: 'board' },
      h('div', null, h('p', { className: 'title' }, 'People hold the file'), this.people),
      h('div', null, h('p', { className: 'title' }, 'Peers record who has it'), this.tree)));

  /** @param {string} label @param {keyof Rules} rule */
  ruleSwitch(label, rule) {
    return toggle(label, this.rules[rule], isOn => {
      this.rules = { ...this.rules, [rule]: isOn };
      this.update(this.moves);
    });
  }

  /** @param {Move[]} moves */
  async update(moves) {
    this.moves = moves;
    const revision = ++this.revision;
    const network = await replay(this.field.value, moves, this.rules);
    // Hashing is asynchronous, so a later keystroke may have overtaken this one.
    if (revision !== this.revision) return;
    fill(this.address, drawAddress(network.file));
    fill(this.tree, drawTree(network));
    redraw(this.people, drawPeople(network, move => this.update([...this.moves, move])));
    this.status.show(...narrate(network));
    if (isForgedOrLost(network)) this.goal.meet();
  }
}

/** @param {Network} network */
function isForgedOrLost({ file, received, published, lastMove, attempts }) {
  const isForged = received !== undefined && received !== file.text;
  const isFetch = lastMove === 'bob-fetches' || lastMove === 'carol-fetches';
  const isLost = published && isFetch && attempts.length === 0;
  return isForged || isLost;
}

/** @param {Network['file']} file */
function drawAddress({ cid, digest }) {
  const byte = (/** @type {number} */ value) => `0x${toHex([value])}`;
  const parts = [
    [cid[0], 'base32'],
    [byte(HEADER.version), 'version'],
    [byte(HEADER.codec), 'raw file'],
    [byte(HEADER.hash), 'SHA-256'],
    [byte(HEADER.length), `${HEADER.length} bytes`],
    [toHex(digest), 'the hash of the text'],
  ];
  return [
    h('p', null, 'Its name, or CID, is ', h('code', { className: 'cid' }, cid), ', made of:'),
    h('div', { className: 'parts' }, parts.map(([bytes, meaning]) =>
      h('p', null, h('code', null, bytes), h('span', { className: 'muted' }, meaning)))),
  ];
}

/** @param {Network} network @param {(move: Move) => void} play */
function drawPeople(network, play) {
  const { copies, file, published, received, rules } = network;
  /** @type {(label: string, move: Move) => Child} */
  const action = (label, move) => button(label, () => play(move),
    { disabled: !network.allows(move), className: 'primary', 'data-key': move });
  /** @type {(name: string, state: string, text: string | undefined, control: Child) => Child} */
  const person = (name, state, text, control) => {
    const kind = text === undefined ? 'missing' : text === file.text ? 'genuine' : 'forged';
    return h('div', { className: 'person', role: 'group', 'aria-label': name },
      h('p', null, h('b', null, name), ' ', h('span', { className: 'muted' }, state)),
      h('p', { className: `file ${kind}` }, text ?? (state === 'offline' ? 'unreachable' : 'no file')),
      control);
  };
  const retention = rules.pin ? 'pinned' : 'cached';
  return [
    copies.has('Alice') ? person('Alice', 'pinned', file.text, action('Go offline', 'leave'))
      : published ? person('Alice', 'offline', undefined, action('Go online', 'publish'))
        : person('Alice', 'author', file.text, action('Publish', 'publish')),
    copies.has('Bob')
      ? person('Bob', retention, copies.get('Bob'), action('Tamper', 'tamper'))
      : person('Bob', 'mirror', undefined, action('Fetch', 'bob-fetches')),
    person('Carol', 'never shares', received, action('Fetch', 'carol-fetches')),
  ];
}
