/** A run in the playground: the picture, and below it a panel with every control. */
import { fill, h, set } from '../dom.js';
import { fields } from '../fields.js';
import { instant, visible } from '../words.js';
import { Choice, actions } from './actions.js';
import { bugDiffs } from './bug-diff.js';
import {
  alter,
  isScripted,
  mainControls,
  networkSliders,
  playgroundLink,
  scriptSliders,
} from './controls.js';
import { eventAt } from './film.js';
import { Gestures } from './gestures.js';
import { isCut } from './moves.js';
import { fitting } from './scenery.js';
import { screen } from './screen.js';
import { heading, narration, verdict } from './telling.js';

const SPEEDS = [0.25, 0.5, 1, 2, 4, 8];

/** @type {(player: Player, options: { isFolded?: boolean }) => HTMLElement} */
export function playgroundFrame(player, { isFolded }) {
  const choice = new Choice(player),
    controls = panel(player, choice);
  return h(
    'div',
    { className: 'frame' },
    heading(player),
    narration(player),
    screen(player, new Gestures(player, choice)),
    h('div', { className: 'bar' }, mainControls(player)),
    verdict(player),
    isFolded ? folded(choice, controls) : controls,
  );
}

/** Selecting something unfolds the panel. @type {(choice: Choice, it: Element) => HTMLElement} */
function folded(choice, controls) {
  const { player } = choice;
  const title = player.engine ? 'Experiment' : 'Controls',
    box = h('details', null, h('summary', null, title), controls);
  let { nodes } = choice;
  player.listeners.push(() => {
    if (nodes !== choice.nodes) [box.open, nodes] = [true, choice.nodes];
  });
  return box;
}

/** @type {(player: Player, choice: Choice) => HTMLElement} */
function panel(player, choice) {
  const link = playgroundLink(player, 'Link to this run');
  const cluster = player.engine
    ? settings(player)
    : h('div', { className: 'settings' }, drawing(player));
  const parts = [actions(player, choice), transport(player), cluster];
  // In a load test the sliders matter most, so they go next to the chart.
  return h(
    'div',
    { className: 'experiments' },
    player.film.header.load ? parts.reverse() : parts,
    h('div', { className: 'last' }, state(player, choice), link),
  );
}

/**
 * A button that keeps its place and the focus while it's disabled.
 * @type {(player: Player, text: string, act: () => unknown, isUsable?: () => boolean) =>
 * HTMLButtonElement}
 */
function button(player, text, act, isUsable = () => true) {
  const it = h('button', { type: 'button', onclick: () => isUsable() && act() }, text);
  player.listeners.push(() => set(it, 'ariaDisabled', `${!isUsable()}`));
  return it;
}

/** @type {(player: Player) => HTMLElement} */
function transport(player) {
  const slider = h('input', {
    type: 'range',
    min: player.film.begin,
    step: 'any',
    'aria-label': 'Time',
    oninput: () => player.seek(slider.valueAsNumber),
    onkeydown: (/** @type {KeyboardEvent} */ event) => {
      if (event.key !== 'ArrowLeft' && event.key !== 'ArrowRight') return;
      event.preventDefault();
      player.nudge(event.key === 'ArrowLeft' ? -1 : 1);
    },
  });
  const speed = h(
    'select',
    {
      'aria-label': 'Speed',
      onchange: () => {
        player.speed = Number(speed.value);
      },
    },
    SPEEDS.map(value => h('option', { value, selected: value === 1 }, `${value}×`)),
  );
  const now = h('span', { className: 'now' });
  player.listeners.push(() => {
    const {
      time,
      film: { header, isStepped },
    } = player;
    const text = instant(isStepped ? 'none' : 'virtual', Math.floor(time / 1e6) * 1e6);
    set(slider, 'max', `${Math.max(header.end, 1)}`);
    set(slider, 'valueAsNumber', time);
    set(slider, 'ariaValueText', text);
    set(now, 'textContent', text);
  });
  return h(
    'div',
    { className: 'transport', role: 'group', 'aria-label': 'Time' },
    button(player, 'Start', () => player.seek(0)),
    player.narration.map((_, step) => button(player, `Step ${step + 1}`, () => player.reach(step))),
    button(player, 'Next event', () => player.nudge(1)),
    speed,
    now,
    slider,
  );
}

/** @type {(player: Player) => HTMLElement} */
function settings(player) {
  const { piece, film } = player;
  const bug = h(
    'select',
    { onchange: () => alter(player, () => ({}), bug.value || null) },
    h('option', { value: '' }, 'none'),
    piece.bugs.map(([name, title]) =>
      h('option', { value: name, title }, visible(name.split('/').at(-1) ?? '', 30)),
    ),
  );
  player.listeners.push(() => {
    if (!player.waiting) set(bug, 'value', player.bug ?? '');
  });
  return h(
    'div',
    { className: 'settings', role: 'group', 'aria-label': 'Cluster' },
    button(
      player,
      'Heal',
      () => player.move('heal'),
      () => isCut(player),
    ),
    isScripted(film) &&
      !piece.is_model &&
      button(player, 'Heal and check', () => player.move('finish'), () => player.canMove),
    button(
      player,
      'Undo',
      () => player.undo(),
      () => player.play.moves.length > 0,
    ),
    button(player, 'Reset', () => player.reset()),
    piece.bugs.length > 0 && h('label', null, 'Plant a bug ', bug),
    !film.header.load && drawing(player),
    scriptSliders(player),
    networkSliders(player),
    bugDiffs(player, name => name === player.bug),
  );
}

/** Any run can be drawn in every way that fits it. @type {(player: Player) => HTMLElement} */
function drawing(player) {
  const select = h(
    'select',
    { onchange: () => player.show(select.value) },
    h('option', { value: '' }, 'default'),
    fitting(player.film).map(({ name }) => h('option', { value: name }, name.replace('-', ' '))),
  );
  player.listeners.push(() => {
    if (!player.waiting) set(select, 'value', player.view);
  });
  return h('label', null, 'Drawing ', select);
}

/**
 * All fields of the chosen node. The engine records them only if they are wanted.
 * @type {(player: Player, choice: Choice) => HTMLElement}
 */
function state(player, choice) {
  const list = h('div'),
    box = h(
      'details',
      {
        ontoggle: () =>
          player.engine && player.film.states.field.size === 0
            ? player.change(() => ({ fields: box.open }))
            : player.changed(),
      },
      h('summary', null, 'All fields of the selected node'),
      list,
    );
  let shown = '';
  player.listeners.push(() => {
    if (!box.open) return;
    const { film, time } = player,
      [node = 0] = choice.nodes,
      event = eventAt(film, time);
    const last = Math.max(
      -1,
      ...[...film.states.field.values()].map(parts => parts[node].changed(event)),
    );
    const now = `${node} ${last} ${film.run.trace.about.digest} ${film.states.field.size}`;
    if (now !== shown) fill(list, fields(film.states, node, event, last - 1));
    shown = now;
  });
  return box;
}
