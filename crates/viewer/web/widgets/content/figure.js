/** The content addressing figure: name a file, publish it, forge it and lose it. */
import { fill, h } from '../../dom.js';
import { button, card, redraw, row, Status, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Growth } from '../growth.js';
import { introduce } from '../intro.js';
import { drawHash, drawParts } from './address.js';
import { replay } from './model.js';
import { INVITATION, narrate } from './narration.js';
import { drawTree } from './tree.js';

/** @import { Child } from '../../dom.js' */
/** @import { Options } from '../load.js' */
/** @import { Move, Network, Rules } from './model.js' */

const FIRST_TEXT = 'hello world';
const KEYSTROKE_MS = 500;

const PEOPLE = 'the-name-checks-the-file';
const HASH_CHECK = 'after a forgery';
const PEERS = 'ask-somebody-who-is-closer';
const LEAVING = 'somebody-has-to-keep-it';
const PIN = 'after a loss';

/** @param {Options} options */
export async function mount({ autoplay }) {
  const figure = new Figure();
  await figure.update([]);
  if (autoplay) introduce(figure.element, typeFile(figure));
  return figure.element;
}

/** Each of Alice's last keystrokes changes the whole hash. @param {Figure} figure */
function* typeFile(figure) {
  for (let length = 'hello'.length; length <= FIRST_TEXT.length; length++) {
    figure.field.value = FIRST_TEXT.slice(0, length);
    figure.update([]);
    yield KEYSTROKE_MS;
  }
}

class Figure {
  /** @type {Move[]} */
  moves = [];
  /** @type {Rules} */
  rules = { verify: false, pin: false };
  revision = 0;
  growth = new Growth([PEOPLE, HASH_CHECK, PEERS, LEAVING, PIN]);
  field = h('input', { value: FIRST_TEXT, maxLength: 200, oninput: () => this.update([]) });
  hash = h('div');
  cid = h('code', { className: 'cid' });
  parts = h('div', { className: 'parts', hidden: true });
  people = h('div', { className: 'people' });
  tree = h('div');
  goal = new Goal('content', 'Your goal: make Carol accept a forgery.');
  status = new Status();
  decode = toggle('Decode', false, isOn => (this.parts.hidden = !isOn));
  hashCheck = this.ruleSwitch('Check hashes', 'verify');
  pin = this.ruleSwitch('Bob pins', 'pin');
  wait = button('Wait two days', () => this.update([...this.moves, 'wait']));
  controls = row(button('Start over', () => this.update([])), this.hashCheck, this.wait, this.pin);
  peers = h('div', null, h('p', { className: 'title' }, 'Peers record who has it'), this.tree);
  board = h('div', { className: 'board' }, this.people, this.peers);
  element = card('content', 'Name a file by its hash',
    this.goal,
    h('div', { className: 'naming' },
      h('label', null, 'Alice’s file', this.field),
      h('span', { className: 'arrow', ariaHidden: 'true' }, '→'),
      h('div', { className: 'hash' }, h('b', null, 'Its hash'), this.hash)),
    h('div', { className: 'address' }, h('p', null, h('b', null, 'Its name: '), this.cid),
      this.decode),
    this.parts, this.controls, this.status.element, this.board);

  constructor() {
    this.growth.follow(this.element, () => this.update(this.moves));
  }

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
    this.element.ariaBusy = 'true';
    const network = await replay(this.field.value, moves, this.rules);
    // Hashing is asynchronous, so a later keystroke may have overtaken this one.
    if (revision !== this.revision) return;

    if (isForged(network) || network.rules.verify) this.growth.reach(HASH_CHECK);
    if (isLost(network) || network.rules.pin) this.growth.reach(PIN);
    this.goal.check(isForged(network));
    this.draw(network);
    this.element.ariaBusy = 'false';
  }

  /** @param {Network} network */
  draw(network) {
    const { growth } = this;
    const play = (/** @type {Move} */ move) => this.update([...this.moves, move]);
    fill(this.hash, drawHash(network.file));
    fill(this.cid, network.file.cid);
    fill(this.parts, drawParts(network.file));
    fill(this.tree, drawTree(network));
    redraw(this.people, drawPeople(network, play, growth.has(LEAVING)));

    this.element.classList.toggle('shared', growth.has(PEOPLE));
    for (const part of [this.goal.element, this.decode, this.controls, this.board]) {
      part.hidden = !growth.has(PEOPLE);
    }
    this.hashCheck.hidden = !growth.has(HASH_CHECK);
    this.peers.hidden = !growth.has(PEERS);
    this.wait.hidden = !growth.has(LEAVING);
    this.pin.hidden = !growth.has(PIN);

    if (growth.has(PEOPLE)) this.status.show(...narrate(network, growth.has(PEERS)));
    else if (!this.status.element.textContent) this.status.show(INVITATION);
  }
}

/** @param {Network} network */
const isForged = ({ file, received }) => received !== undefined && received !== file.text;

/** @param {Network} network */
function isLost({ published, lastMove, attempts }) {
  const isFetch = lastMove === 'bob-fetches' || lastMove === 'carol-fetches';
  return published && isFetch && attempts.length === 0;
}

/** @param {Network} network @param {(move: Move) => void} play @param {boolean} canLeave */
function drawPeople(network, play, canLeave) {
  const { copies, file, published, received, rules } = network;
  /** @type {(label: string, move: Move, title?: string) => Child} */
  const action = (label, move, title) => button(label, () => play(move), {
    title,
    disabled: !network.allows(move),
    className: 'primary',
    'data-key': move,
  });
  /** @type {(name: string, state: string, text: string | undefined, control: Child) => Child} */
  const person = (name, state, text, control) => {
    const kind = text === undefined ? 'missing' : text === file.text ? 'genuine' : 'forged';
    return h('div', { className: 'person', role: 'group', 'aria-label': name },
      h('p', null, h('b', null, name), ' ', h('span', { className: 'muted' }, state)),
      h('p', { className: `file ${kind}` }, text ?? (state === 'offline' ? 'unreachable' : 'no file')),
      control);
  };
  const retention = rules.pin ? 'pinned' : 'cached';
  const bobState = canLeave ? retention : 'mirror';
  const leave = canLeave && action('Go offline', 'leave');
  return [
    copies.has('Alice') ? person('Alice', 'online', file.text, leave)
      : published ? person('Alice', 'offline', undefined, action('Go online', 'publish'))
        : person('Alice', 'author', file.text, action('Publish', 'publish')),
    copies.has('Bob')
      ? person('Bob', bobState, copies.get('Bob'), action('Tamper', 'tamper'))
      : person('Bob', 'mirror', undefined, action('Fetch', 'bob-fetches', 'Bob fetches')),
    person('Carol', 'reader', received, action('Fetch', 'carol-fetches', 'Carol fetches')),
  ];
}
