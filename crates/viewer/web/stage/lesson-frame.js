/**
 * A figure in a lesson: its text, its picture and at most seven controls, all on one screen. The
 * reader acts on the picture itself, and the full set of controls is in the playground.
 */
import { fill, h, set } from '../dom.js';
import { bugDiffs } from './bug-diff.js';
import {
  alter,
  mainControls,
  networkSliders,
  onlyWhen,
  optionalButton,
  playgroundLink,
  scriptSliders,
  toggle,
} from './controls.js';
import { doneEarlier } from './done-tasks.js';
import { nameOf } from './film.js';
import { Gestures } from './gestures.js';
import { allBut, isCut, tools } from './moves.js';
import { awaitsGuess, marked } from './questions.js';
import { screen } from './screen.js';
import { lessonTools } from './solution.js';
import { Tasks, taskText } from './tasks.js';
import { bugInWords, heading, narration, verdict } from './telling.js';

const TASK_AHEAD = 'Make your prediction, and then try a task.';

/** @type {(player: Player) => import('./shell.js').FigureFrame} */
export function lessonFrame(player) {
  const gestures = new Gestures(player);
  /** @type {Tasks} */
  const tasks = new Tasks(gestures, () => picture.picture);
  // The task comes first, because it decides which targets the picture highlights.
  const task = taskText(tasks),
    picture = screen(player, gestures);
  /** @type {(change: Promise<void>) => Promise<void>} */
  const reveal = change => change.then(() => frame.scrollIntoView({ block: 'start' }));
  const frame = h(
    'div',
    { className: 'frame' },
    onlyWhen(player, heading(player), () => !tasks.isActive),
    task,
    onlyWhen(player, narration(player), () => !tasks.isGuided),
    picture,
    undrawnServers(tasks),
    h(
      'div',
      { className: 'bar' },
      runButtons(tasks),
      later(h('div', { className: 'settings' }, toolMenu(tasks), settings(tasks))),
      taskButtons(tasks, () => reveal(tasks.next())),
      onlyWhen(player, later(playgroundLink(player, 'Playground')), () => !tasks.isActive),
    ),
    verdict(player),
    bugDiffs(player, bug => tasks.needsSwitch(bug)),
    tasks.all.length > 0 && invitation(tasks, () => reveal(tasks.begin())),
  );
  player.listeners.push(() => tasks.check());
  return Object.assign(frame, {
    done: tasks.done,
    perform: (/** @type {string} */ step) => perform(tasks, step),
  });
}

/** An opening hides this until the reader has used it. @param {HTMLElement} element */
function later(element) {
  element.dataset.later = '';
  return element;
}

/**
 * Performs an instruction's step, unless a control does that: see tour/steps.js.
 * @type {(tasks: Tasks, step: string) => Promise<boolean>}
 */
async function perform(tasks, step) {
  const { player } = tasks;
  const [, kind, number] = /^(Step|Task) (\d+)$/.exec(step) ?? [];

  if (kind === 'Task') {
    tasks.index = Number(number) - 1;
    await tasks.begin();
  } else if (kind === 'Step' || step === 'Start over') {
    await tasks.close();
    if (kind) player.reach(Number(number) - 1);
  } else if (step === 'Play') {
    player.start();
  } else {
    // What a click can do depends on how the previous turn ends.
    if (player.isTurnBased) player.settle();
    return false;
  }
  return true;
}

/** @type {(tasks: Tasks, begin: () => void) => HTMLElement} */
function invitation(tasks, begin) {
  const { player, current } = tasks;
  const summary = h('span');
  player.listeners.push(() => set(summary, 'textContent', doneEarlier(tasks.done.summary)));

  /** @type {(lead: string | HTMLElement, text: string, end?: HTMLElement) => HTMLElement} */
  const line = (lead, text, end) => h('p', null, h('b', null, lead), marked(text), end);
  /** @type {(lead: string | HTMLElement) => HTMLElement} */
  const request = lead => {
    const reminder = h('span');
    player.listeners.push(() => set(reminder, 'textContent', tasks.reminder));
    return line(lead, current.text, reminder);
  };

  // The text of a task often gives away the answer to the prediction.
  const isVeiled = () => !tasks.wasDone && awaitsGuess(player);
  const isOpen = () => !tasks.wasDone && !isVeiled();

  const it = h(
    'div',
    { className: 'invitation' },
    onlyWhen(player, line('Your turn. ', TASK_AHEAD), isVeiled),
    onlyWhen(player, request('Your turn. '), isOpen),
    onlyWhen(player, line('✓ Done. ', current.then), () => tasks.showsResult),
    onlyWhen(player, request(summary), () => tasks.wasDone && !tasks.showsResult),
    h('button', { type: 'button', onclick: begin }, 'Try it'),
  );
  return onlyWhen(player, it, () => !tasks.isActive);
}

/** @type {(tasks: Tasks) => HTMLElement[]} */
function runButtons(tasks) {
  const { player } = tasks,
    [play, back] = mainControls(player).map(it => h('span', null, it));
  const hasMoves = () => player.play.moves.length > 0,
    isExploring = () => !tasks.isActive && (hasMoves() || player.isAltered);
  const canUndo = () => hasMoves() && (tasks.isActive || !player.film.header.load);
  /** @type {(name: string) => boolean} */
  const needs = name => tasks.needs('button', it => it === name) && player.canMove;
  const canHeal = () =>
    needs('Heal') || (isExploring() && canUndo() && !player.isTurnBased && isCut(player));
  player.listeners.push(() => play.children[0].classList.toggle('suggested', tasks.awaitsPlay));
  const restart = () => player.reset().then(() => player.preview());
  return [
    onlyWhen(player, play, () => !tasks.isGuided && !player.turn),
    onlyWhen(player, back, () => !tasks.isActive && !hasMoves()),
    optionalButton(
      player,
      'Do it for me',
      () => tasks.coach.step(tasks.current),
      () => tasks.isGuided && !tasks.isDone,
    ),
    optionalButton(player, 'Undo', () => player.undo(), canUndo),
    optionalButton(player, 'Start over', restart, isExploring),
    optionalButton(player, 'Next event', () => player.nudge(1), () => needs('Next event')),
    optionalButton(player, 'Heal', () => player.move('heal'), canHeal),
    optionalButton(
      player,
      'Heal and check',
      () => player.move('finish'),
      () => needs('Heal and check'),
    ),
  ];
}

/** @type {(tasks: Tasks, next: () => void) => HTMLElement[]} */
function taskButtons(tasks, next) {
  const { player } = tasks;
  const hint = () => {
    tasks.hasHint = !tasks.hasHint;
    player.changed();
  };
  const label = () =>
    tasks.index + 1 === tasks.all.length ? 'Close' : tasks.wasDone ? 'Next task' : 'Skip';
  const onward = optionalButton(player, label, next, () => tasks.isActive);
  onward.className = 'onward';
  const isOpen = () => tasks.isActive && !tasks.isDone && !tasks.showsDemonstration;
  return [
    optionalButton(player, 'Hint', hint, () => isOpen() && !tasks.isGuided),
    optionalButton(player, 'Try it yourself', () => tasks.begin(), () => tasks.showsDemonstration),
    onward,
  ];
}

/** Chooses what a click on a server does. @type {(tasks: Tasks) => HTMLElement} */
function toolMenu(tasks) {
  const { player, gestures } = tasks;
  const menu = h('select', {
    onchange() {
      gestures.tool = Number(menu.value);
      player.changed();
    },
  });
  /** @type {Film | undefined} */
  let listedFor;
  player.listeners.push(() => {
    if (listedFor !== player.film) {
      const all = tools(player);
      fill(menu, lessonTools(player.film, all).map(it => h('option', { value: it }, all[it].text)));
    }
    listedFor = player.film;
    set(menu, 'value', `${gestures.tool}`);
  });
  const hasServers = () => Boolean(tasks.frame()?.places.some(it => it.node !== undefined));
  const isUseful = () =>
    tasks.isActive
      ? tasks.needs('tool')
      : !player.film.header.load && !player.isTurnBased && hasServers();
  const label = h('label', null, 'Click a server to', menu);
  return onlyWhen(player, label, () => player.canMove && isUseful());
}

/** The bug switches and sliders that the task needs. @type {(tasks: Tasks) => HTMLElement[]} */
function settings(tasks) {
  const { player } = tasks,
    { bugs, plant } = player.piece;
  const switches = bugs.map(([bug]) => {
    /** @type {(isOn: boolean) => Promise<void>} */
    const flip = isOn => alter(player, () => ({}), isOn ? bug : bug === plant ? null : plant);
    const it = toggle(player, `Bug: ${bugInWords(player, bug)}`, () => player.bug === bug, flip);
    return onlyWhen(player, it, () => tasks.needsSwitch(bug));
  });
  // A view can keep all sliders but one for the tasks that need them.
  const args = player.film.lesson.views.flatMap(view => view.args);
  const featured = args.find(arg => arg.startsWith('only '))?.slice('only '.length) ?? '';
  const sliders = [...scriptSliders(player), ...networkSliders(player)].map(it =>
    onlyWhen(player, it, () =>
      tasks.isActive
        ? tasks.needs('slider', name => Boolean(it.textContent?.startsWith(name)))
        : Boolean(player.film.header.load) && Boolean(it.textContent?.startsWith(featured)),
    ),
  );
  return [...switches, ...sliders];
}

/**
 * Buttons for the servers that the task needs but the picture leaves out.
 * @type {(tasks: Tasks) => HTMLElement}
 */
function undrawnServers(tasks) {
  const { player, gestures } = tasks;
  const buttons = allBut(player.film, []).map(node => {
    const act = () => gestures.make(gestures.offered([{ x: 0, y: 0, w: 0, h: 0, node }]));
    const isNeeded = () =>
      player.canMove &&
      tasks.actions.some(it => it.node === node) &&
      !tasks.frame()?.places.some(it => it.node === node);
    const it = optionalButton(player, nameOf(player.film, node), act, isNeeded);
    return Object.assign(it, { className: 'node', name: `node ${node}` });
  });
  return h('div', { className: 'nodes' }, buttons);
}
