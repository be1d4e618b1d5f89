/** The interactive chat figure: the current task, the picture and its few controls. */
import { get } from '../api.js';
import { fill, h } from '../dom.js';
import { DoneTasks } from '../stage/done-tasks.js';
import { drawing } from '../stage/drawing.js';
import { outcome, prediction, skipOnInstruction } from '../stage/questions.js';
import { coloursOf } from '../stage/views/chat-marks.js';
import { introduce } from './introduction.js';
import { SERVERS } from './model.js';
import { observe } from './observations.js';
import { arithmetic, layOut } from './picture.js';
import { play, readScript } from './script.js';

/**
 * @import { Bubble } from './picture.js'
 * @import { ChatScript } from './script.js'
 */

const ORDER_NAMES = { arrival: 'Arrival', wall: 'Wall clock', lamport: 'Lamport', vector: 'Vector' };

/** The reader's progress through one figure. */
class Progress {
  /** @type {(() => void)[]} */
  listeners = [];
  taskIndex = 0;
  /** Whether the reader has completed the task in this attempt. */
  isDone = false;
  /** A half-played introduction can meet a goal, but must not complete the task. */
  isIntroducing = false;

  /** @param {string} name @param {ChatScript} script */
  constructor(name, script) {
    this.script = script;
    this.done = new DoneTasks(name, script.tasks.length);
    this.order = script.orders[0];
    this.chat = play(this.task.start);
  }

  get task() {
    return this.script.tasks[this.taskIndex];
  }

  /** @param {number} taskIndex */
  start(taskIndex) {
    Object.assign(this, { taskIndex, isDone: false, order: this.script.orders[0] });
    this.chat = play(this.task.start);
  }

  /** A button that applies a change and redraws. @param {string} label @param {() => void} change */
  button(label, change) {
    const onclick = () => {
      change();
      this.update();
    };
    return h('button', { type: 'button', onclick }, label);
  }

  /**
   * Performs an instruction's step, unless a control does that: see tour/steps.js.
   * @param {string} step
   */
  perform(step) {
    const number = Number(/^Task (\d+)$/.exec(step)?.[1]);
    if (!number) return false;

    this.start(number - 1);
    this.update();
    return true;
  }

  update() {
    const names = [this.order, ...observe(this.chat, this.order).map(it => it.name)];
    const isMet = !this.isIntroducing && this.task.goals.every(goal => names.includes(goal));
    if (this.done.check(this.taskIndex, isMet)) this.isDone = true;
    for (const listener of this.listeners) listener();
  }
}

/**
 * Builds the figure from the script embedded in its static image. With `autoplay`, the reader
 * watches the first task being set up.
 * @param {string} name
 * @param {string} address
 * @param {{ autoplay?: boolean }} [options]
 */
export async function chatFigure(name, address, { autoplay = false } = {}) {
  const image = await (await get(address)).text(),
    script = readScript(/<!\[CDATA\[(.*)\]\]>/s.exec(image)?.[1] ?? ''),
    progress = new Progress(name, script),
    parts = [instructions, picture, postButtons, status, sortButtons, taskButtons],
    frame = h('div', { className: 'frame' }, parts.map(part => part(progress))),
    answer = h('p', { className: 'answer', role: 'status' }),
    { listeners } = progress,
    guesser = { guess: -1, listeners, isAtEnd: true, paragraph: true, film: { lesson: script } };
  const question = prediction(guesser, () => {
    progress.update();
    frame.scrollIntoView({ block: 'nearest' });
  });
  // The first task is the experiment that settles the prediction.
  listeners.push(() => fill(answer, progress.isDone && !progress.taskIndex && outcome(guesser)));
  frame.append(answer);
  progress.update();
  const element = h('section', { className: 'chat', 'aria-label': script.title }, question, frame);
  skipOnInstruction(element, guesser);
  progress.done.follow(element, () => [progress.order, progress.chat.events.length]);
  if (autoplay) playIntroduction(element, progress);
  return Object.assign(element, { perform: progress.perform.bind(progress) });
}

/** @type {(element: HTMLElement, progress: Progress) => void} */
function playIntroduction(element, progress) {
  introduce(element, progress.task.start, (chat, isComplete) => {
    progress.chat = chat;
    progress.isIntroducing = !isComplete;
    progress.update();
  });
}

/** @param {Progress} progress */
function instructions(progress) {
  const element = h('p', { className: 'instructions', role: 'status' });
  progress.listeners.push(() => {
    const { isDone, task, taskIndex, script } = progress,
      count = script.tasks.length > 1 ? ` ${taskIndex + 1} of ${script.tasks.length}` : '',
      title = progress.done.has(taskIndex) ? `✓ Task${count}, done before. ` : `Task${count}. `,
      [label, text] = isDone ? ['✓ Done. ', task.then] : [title, task.text];
    element.classList.toggle('done', isDone);
    if (element.textContent !== label + text) fill(element, h('b', null, label), text);
  });
  return element;
}

/** A message keeps its element once delivered, so it glides into place. @param {Progress} progress */
function picture(progress) {
  const backdrop = h('div'),
    element = h('div', { className: 'picture' }, backdrop);
  /** @type {Map<string, HTMLButtonElement>} */
  let buttons = new Map();
  let width = 0;
  const draw = () => {
    // The formula would answer the prediction, which the first task settles.
    const showsArithmetic = !progress.script.predict || progress.isDone || progress.taskIndex > 0;
    const { chat, order } = progress,
      { picture, bubbles } = layOut(chat, order, width, showsArithmetic),
      previous = buttons;
    const windows = SERVERS.map((city, server) => {
      const texts = chat.window(server, order).shown.map(it => it.text);
      return `${city} shows ${texts.join(', ') || 'nothing'}`;
    });
    const latest =
      showsArithmetic && order === 'lamport' ? chat.events.slice(-1).map(arithmetic) : [];
    fill(backdrop, drawing(picture, [...windows, ...latest].join('; ')));
    buttons = new Map();
    for (const bubble of width ? bubbles : []) {
      const { post: { id }, server } = bubble,
        key = `${id} ${server}`,
        deliver = () => progress.chat.deliver(progress.chat.posts[id], server),
        button = previous.get(key) ?? element.appendChild(progress.button('', deliver));
      buttons.set(key, button);
      showBubble(button, bubble);
    }
    for (const [key, button] of previous) if (!buttons.has(key)) button.remove();
  };
  new ResizeObserver(() => {
    width = element.clientWidth;
    draw();
  }).observe(element);
  progress.listeners.push(draw);
  return element;
}

/** @type {(button: HTMLButtonElement, bubble: Bubble) => void} */
function showBubble(button, { post, server, state, stamp, origin, ...box }) {
  const isFlying = state === 'flying',
    city = SERVERS[server],
    [line, background] = coloursOf(post.id);
  fill(button, post.text, stamp && [' ', h('small', null, stamp)]);
  Object.assign(button, {
    className: `bubble ${state}`,
    tabIndex: isFlying ? 0 : -1,
    ariaDisabled: `${!isFlying}`,
    ariaLabel: `${button.textContent}, ${isFlying ? 'in flight to' : 'in'} ${city}`,
    title: isFlying ? `Deliver ${post.text} to ${city}` : '',
  });
  Object.assign(button.style, {
    translate: `${box.x}px ${box.y}px`,
    width: `${box.w}px`,
    height: `${box.h}px`,
  });
  if (origin) button.style.setProperty('--origin', `${origin[0]}px ${origin[1]}px`);
  button.style.setProperty('--line', `var(--${line})`);
  button.style.setProperty('--fill', `var(--${background})`);
}

/** @param {Progress} progress */
function postButtons(progress) {
  const buttons = SERVERS.map((city, server) => {
    const button = progress.button('', () => progress.chat.post(server));
    button.style.gridColumn = `${server + 1}`;
    // An opening starts with only the button that its first task needs.
    button.toggleAttribute('data-later', !progress.task.clicks.includes(`Post in ${city}`));
    progress.listeners.push(() => {
      const draft = progress.chat.draft(server),
        text = draft ? `${draft.replyTo ? 'Reply' : 'Ask'} “${draft.text}”` : 'Chat is full';
      fill(button, text);
      Object.assign(button, { ariaLabel: `Post in ${city}: ${text}`, ariaDisabled: `${!draft}` });
    });
    return button;
  });
  return h('div', { className: 'compose' }, buttons);
}

/** @param {Progress} progress */
function status(progress) {
  const element = h('p', { className: 'observation', role: 'status' });
  progress.listeners.push(() => {
    const [{ text, isWrong = false }] = observe(progress.chat, progress.order);
    element.classList.toggle('wrong', isWrong);
    fill(element, text);
  });
  return element;
}

/** @param {Progress} progress */
function sortButtons(progress) {
  const { orders, title } = progress.script;
  const choices = orders.map(order => {
    const onchange = () => {
      progress.order = order;
      progress.update();
    };
    const input = h('input', { type: 'radio', name: title, onchange });
    progress.listeners.push(() => (input.checked = progress.order === order));
    return h('label', null, input, ORDER_NAMES[order]);
  });
  const props = { className: 'sort', role: 'radiogroup', 'aria-label': 'Sort by' };
  return orders.length > 1 && h('div', props, choices);
}

/** @param {Progress} progress */
function taskButtons(progress) {
  const count = progress.script.tasks.length,
    restart = progress.button('Start over', () => progress.start(progress.taskIndex)),
    next = progress.button('', () => progress.start((progress.taskIndex + 1) % count)),
    steps = h('p'),
    hint = h('details', null, h('summary', null, 'Hint'), steps);
  progress.listeners.push(() => {
    const isLast = progress.taskIndex === count - 1;
    fill(next, isLast ? 'First task' : 'Next task');
    next.classList.toggle('suggested', progress.isDone && !isLast);
    fill(steps, progress.task.clicks.join(' → '));
    if (progress.isDone) hint.open = false;
  });
  return h('div', { className: 'steps', 'data-later': '' }, restart, count > 1 && next, hint);
}
