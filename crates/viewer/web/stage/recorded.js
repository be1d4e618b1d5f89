/**
 * The player for recorded figures. The reader steps through a walkthrough, or picks the moves in a
 * challenge. Every branch is already in the recording, so no engine is needed.
 */
import { fill, h, set } from '../dom.js';
import { DoneTasks, turnLabel } from './done-tasks.js';
import { drawing } from './drawing.js';
import { readPrediction } from './lesson.js';
import { marked, outcome, prediction, skipOnInstruction } from './questions.js';
import { Autoplay } from './recorded-autoplay.js';
import { abbreviated, carried, countRuns, frameAt, origin, shortestWin } from './recorded-graph.js';
import { Diagram, isBad } from './recorded-picture.js';

/**
 * @typedef {import('./recorded-graph.js').Recording} Recording
 * @typedef {import('./recorded-graph.js').Move} Move
 */

/** The moves that the reader has made so far. */
export class Playback {
  /** @type {(() => void)[]} */
  listeners = [];
  guess = -1;
  paragraph = true;
  autoplay = new Autoplay(this);

  /** @param {Recording} recording */
  constructor(recording) {
    this.recording = recording;
    this.diagram = new Diagram(recording);
    this.path = [recording.starts[0]];
    this.film = { lesson: { predict: readPrediction(recording.predict, recording.reveal) } };
  }

  get frame() {
    return frameAt(this.recording, this.path);
  }

  get isAtEnd() {
    return !this.frame.moves.length;
  }

  /** Whether the reader has won, or has played to the end of a challenge that nobody can win. */
  get isSolved() {
    const { recording, frame } = this;
    if (frame.ending === 'win') return true;
    return this.isAtEnd && !recording.frames.some(({ ending }) => ending === 'win');
  }

  get stepsSeen() {
    return this.path.length;
  }

  /** @param {Move[]} moves */
  show(moves) {
    this.path = moves;
    this.listeners.forEach(it => it());
  }

  /** Makes a move, if it is possible right now. @param {string} [label] */
  choose(label) {
    const move = this.frame.moves.find(it => it.label === label);
    if (move) this.show([...this.path, move]);
  }

  restart() {
    this.show(this.path.slice(0, 1));
  }

  /**
   * Performs an instruction's step, unless a control does that: see tour/steps.js.
   * @param {string} step
   */
  perform(step) {
    this.autoplay.stop();
    const number = step === 'Start over' ? 1 : Number(/^Step (\d+)$/.exec(step)?.[1]);
    if (!number) return false;

    this.restart();
    for (let shown = 1; shown < number; shown++) this.choose('Next');
    return true;
  }
}

/**
 * The player for the SVG at this address.
 * @type {(name: string, address: string, options: { autoplay: boolean }) => Promise<HTMLElement>}
 */
export async function recorded(name, address, { autoplay }) {
  const recording = carried(await (await fetch(address)).text()),
    playback = new Playback(recording),
    done = new DoneTasks(name),
    { task, title } = recording;
  const frame = h(
    'div',
    { className: 'frame' },
    task ? challenge(playback, done) : h('p', { className: 'title' }, title),
    narration(playback),
    h('div', { className: 'scene' }, picture(playback), callLog(playback)),
    task ? challengeControls(playback) : walkthroughControls(playback),
  );
  const onGuess = () => {
    playback.restart();
    playback.choose('Next');
    frame.scrollIntoView({ block: 'nearest' });
  };
  const props = { className: 'stage recorded', 'aria-label': title },
    element = h('section', props, prediction(playback, onGuess), frame);
  skipOnInstruction(element, playback);
  done.follow(element, () => playback.path.map(move => move.to));
  playback.restart();
  if (autoplay) playback.autoplay.watch(element);
  return Object.assign(element, { perform: playback.perform.bind(playback) });
}

/**
 * The task, and a menu of the code's versions.
 * @type {(playback: Playback, done: DoneTasks) => HTMLElement}
 */
function challenge(playback, done) {
  const { task, starts } = playback.recording,
    menu = h('select', null, starts.map(it => h('option', null, it.label)));
  menu.onchange = () => playback.show([starts[menu.selectedIndex]]);

  playback.listeners.push(() => done.check(0, playback.isSolved));

  return h(
    'div',
    { className: 'challenge' },
    h('p', null, turnLabel(done, playback, '.'), ' ', marked(task)),
    starts.length > 1 && h('label', { 'data-later': '' }, 'Version ', menu),
  );
}

/**
 * All captions are stacked, so the tallest one sets the height and the buttons never move.
 * @type {(playback: Playback) => HTMLElement}
 */
function narration(playback) {
  const { frames, task } = playback.recording;
  const captions = new Map(
    frames.map(({ text, ending }, nth) => {
      const lead = task
        ? ending === 'win' && h('b', null, 'You broke it. ')
        : h('span', { className: 'count' }, `${nth + 1}/${frames.length} `);
      return [text, h('p', { 'data-ending': ending }, lead, marked(text))];
    }),
  );
  playback.listeners.push(() =>
    captions.forEach((it, text) => it.classList.toggle('later', text !== playback.frame.text)),
  );
  return h('div', { className: 'narration', 'aria-live': 'polite' }, [...captions.values()]);
}

/** Clicking a card is a shortcut for its button. @type {(playback: Playback) => HTMLElement} */
function picture(playback) {
  const { diagram, recording } = playback,
    element = h('div', { className: 'state' });
  /** @type {(event: MouseEvent) => string | undefined} */
  const moveAt = ({ clientX, clientY }) => {
    const { left, top, height } = element.children[0].getBoundingClientRect(),
      [x, y] = [clientX - left, clientY - top].map(it => (it * diagram.height) / height);
    return recording.buttons.find(({ label, lane }) => {
      const card = diagram.cards[lane || (label.split(' ').find(it => it in diagram.cards) ?? '')];
      // A service that the reader steps through must not crash because of one click too many.
      if (!lane && recording.buttons.some(it => diagram.cards[it.lane] === card)) return false;
      if (!card || !playback.frame.moves.some(it => it.label === label)) return false;
      return x >= card.x && x <= card.x + card.w && y >= card.y && y <= card.y + card.h;
    })?.label;
  };
  element.onclick = event => playback.choose(moveAt(event));
  element.onmousemove = event => element.classList.toggle('clickable', Boolean(moveAt(event)));
  let previous = new Set();
  playback.listeners.push(() => {
    const drawn = diagram.draw(playback.path),
      svg = drawing(drawn, diagram.describe(playback.path)),
      shapes = [...svg.children];
    svg.setAttribute('viewBox', `0 0 ${drawn.width} ${drawn.height}`);
    // Whatever has changed fades in, which draws the eye to it.
    const changed = shapes.filter(it => previous.size && !previous.has(it.outerHTML));
    previous = new Set(shapes.map(it => it.outerHTML));
    for (const shape of changed) shape.classList.add('appearing');
    svg.append(...playback.autoplay.dots());
    fill(element, svg);
  });
  return element;
}

/** Every call so far, with the server's exact response. @type {(it: Playback) => HTMLElement} */
function callLog(playback) {
  const label = `Calls: ${playback.recording.title}`,
    list = h('div', { className: 'wire', role: 'group', tabIndex: 0, 'aria-label': label });
  /** @type {(move: Move) => (HTMLElement | false)[]} */
  const lines = ({ rows }) =>
    rows.map((row, nth) => {
      const { kind, from, to, text, isLost } = row,
        before = rows[nth - 1],
        isResponse = Boolean(to) && kind !== 'call',
        isImmediate = isResponse && before?.kind === 'call' && before.from === to;
      if (isImmediate && !isBad(row) && before.text.split(' ')[0] === text) return false;
      const who = isResponse ? `${to}` : from,
        isObvious = isImmediate || text.startsWith(who),
        name = kind === 'call' ? `${from} → ${to}` : isObvious ? '' : who;
      return h(
        'p',
        { className: isBad(row) ? 'failed' : '', 'data-tone': playback.diagram.colour(who).tone },
        name && h('b', null, `${name} `),
        `${isResponse ? '← ' : ''}${text}${isLost ? ' (never received)' : ''}`,
      );
    });
  const scroll = () => void (list.scrollTop = list.scrollHeight);
  playback.listeners.push(() => {
    fill(list, playback.path.map(it => it.rows.length > 0 && h('div', null, lines(it))));
    scroll();
  });
  new ResizeObserver(scroll).observe(list);
  return list;
}

/** @type {(playback: Playback) => HTMLElement[]} */
function walkthroughControls(playback) {
  const { autoplay } = playback;
  const onclick = () => {
    if (autoplay.isPlaying) autoplay.stop();
    else if (playback.isAtEnd) playback.restart();
    else playback.choose('Next');
  };
  const next = h('button', { type: 'button', className: 'play', onclick }),
    source = h('span', { className: 'count' }, origin(playback.recording)),
    verdict = h('p');
  playback.listeners.push(() => {
    const label = playback.isAtEnd ? 'Again' : 'Next';
    set(next, 'textContent', autoplay.isPlaying ? 'Pause' : label);
    set(verdict, 'textContent', outcome(playback));
    set(verdict, 'hidden', !verdict.textContent);
    if (!verdict.hidden) verdict.scrollIntoView({ block: 'nearest' });
  });
  return [
    h('div', { className: 'bar' }, next, undoButton(playback, 'Back'), source),
    h('div', { className: 'verdict', role: 'status' }, verdict),
  ];
}

/** @type {(playback: Playback) => HTMLElement[]} */
function challengeControls(playback) {
  const { recording } = playback,
    buttons = new Map(recording.buttons.map(it => [it.label, moveButton(playback, it)])),
    undo = undoButton(playback, 'Undo'),
    help = h('button', { type: 'button' }),
    source = h('span', { className: 'count' });
  const hint = () => {
    const win = shortestWin(recording, playback.path[playback.path.length - 1]),
      button = buttons.get(win?.[1].label ?? '') ?? undo;
    button.classList.add('hinted');
    button.focus({ preventScroll: true });
  };
  playback.listeners.push(() => {
    const [start] = playback.path,
      canWin = shortestWin(recording, start),
      hasHint = canWin && !playback.isAtEnd;
    for (const button of [undo, ...buttons.values()]) button.classList.remove('hinted');
    set(help, 'textContent', hasHint ? 'Hint' : 'Start over');
    help.onclick = hasHint ? hint : () => playback.restart();
    const proof = `All ${countRuns(recording, start.to)} ways to play this are safe`;
    set(source, 'textContent', playback.isAtEnd && !canWin ? proof : origin(recording));
  });
  return [
    h('div', { className: 'choices', role: 'group', 'aria-label': 'Moves' }, [...buttons.values()]),
    h('div', { className: 'bar', 'data-later': '' }, undo, help, source),
  ];
}

/**
 * An unavailable move uses `aria-disabled`, so that its button keeps the keyboard focus.
 * @type {(playback: Playback, button: Recording['buttons'][0]) => HTMLElement}
 */
function moveButton(playback, { label, lane }) {
  const { tone } = playback.diagram.colour(lane || label.split(' ')[0]),
    detail = h('small');
  const props = { type: 'button', 'data-tone': tone, onclick: () => playback.choose(label) },
    button = h('button', props, h('b', null, label), ' ', detail);
  playback.listeners.push(() => {
    const { moves, state } = playback.frame;
    set(button, 'ariaDisabled', `${!moves.some(it => it.label === label)}`);
    if (!lane) return;
    const { next, awaits } = state[lane];
    set(detail, 'textContent', next ? abbreviated(next) : awaits ? 'blocked' : 'nothing to run');
  });
  return button;
}

/** @type {(playback: Playback, label: string) => HTMLElement} */
function undoButton(playback, label) {
  const onclick = () => {
    playback.autoplay.stop();
    if (playback.path.length > 1) playback.show(playback.path.slice(0, -1));
  };
  const button = h('button', { type: 'button', onclick }, label);
  playback.listeners.push(() => set(button, 'ariaDisabled', `${playback.path.length === 1}`));
  return button;
}
