/** The first step of a level: the selected tier's controls, or an overview of the design. */
import { h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { plural } from '../words.js';
import { borrowedNote } from './borrowed.js';
import { estimate, facts, knownEstimates } from './estimate.js';
import { hints } from './hints.js';
import { settings } from './note.js';
import { dollars } from './numbers.js';
import { TIERS, chosenIndex, controlsOf } from './tiers.js';
import { actions, button, heading, help, newBadge, pairs } from './widgets.js';

/** @import { Game } from './game.js' */

/** @param {Game} game */
export function designPanel(game) {
  if (game.isFirstLook) return firstLook(game);

  const { tier } = game;
  const main = tier ? tierPanel(game, tier) : overview(game);
  return [borrowedNote(game), main, knownEstimates(game), hints(game)];
}

/** @param {Game} game */
function firstLook({ opening }) {
  return h('div', { className: opening ? 'callout lost' : 'callout' },
    opening && heading(opening.headline),
    h('p', null, h('b', null, 'Click the app server to change it.'), ' Then press Run.'));
}

/** @param {Game} game */
function overview(game) {
  const { board, level, opening, newControls } = game;
  const earlierStars = game.progress.earlierStars.of(game.index);
  const hasOnlyEarlierStars = earlierStars > 0 && !game.progress.stars.of(game.index);
  return [
    h('div', { className: opening ? 'callout lost' : 'callout' },
      opening && heading(opening.headline),
      h('p', null, h('b', null, 'Click a part of the picture to change it.'), ' Then press Run.')),
    opening && level.sizes && help(growth(game)),
    hasOnlyEarlierStars && help(
      `You earned ${plural(earlierStars, 'star')} here in an earlier version of the game, `,
      'which had no retries or bad days.'),
    newControls.length > 0 && [
      heading('New in this level'),
      actions(newControls.map(({ label, tier }) => button(label, () => game.select(tier)))),
    ],
    facts(level, level.open),
    heading('Monthly bill'),
    pairs(board.bill.map(({ item, cost }) => [item, dollars(cost)])),
    heading('Settings'),
    pairs(settings(game.controls, board)),
    !game.isBorrowed && otherDesigns(game),
  ];
}

/** @param {Game} game */
function growth({ board, level }) {
  const start = 'Your machines have grown with the traffic';
  if (board.cost <= level.budget) return `${start}. That wasn’t enough.`;
  return `${start}. The site still fails, and now it’s over budget too. `
    + 'Change how it works, and then shrink what it no longer needs.';
}

/** The buttons that replace the whole design. @param {Game} game */
function otherDesigns(game) {
  const { board, level, progress } = game;
  /** @type {(label: string, code: string, key: string) => HTMLElement | null} */
  const restore = (label, code, key) => {
    if (!code || code === board.code) return null;
    return button(label, () => game.restore(code), { 'data-key': key });
  };

  const best = progress.best(game.index).code;
  const spares = progress.spares(level).filter(code => code !== board.code && code !== best);
  const switches = spares.map((code, position) => {
    const label = spares.length > 1 ? `other design ${position + 1}` : 'your other design';
    const props = { title: code, 'data-key': `spare-${position}` };
    return button(`Switch to ${label}`, () => game.switchTo(code), props);
  });

  return actions(
    button('Start over', () => game.startOver(), { 'data-key': 'reset' }),
    restore('Undo', progress.get(level, 'replaced'), 'undo'),
    restore('Load your best design', best, 'best'),
    switches,
  );
}

/** @param {Game} game @param {Scaling.Tier} tier */
function tierPanel(game, tier) {
  const controls = controlsOf(game.controls, tier),
    { name, about } = TIERS[tier];
  return [
    h('div', { className: 'split' }, heading(name), button('Overview', () => game.select(null))),
    estimate(game, tier),
    controls.map(control => field(game, control)),
    !controls.length && [h('p', null, about), help('There’s nothing to change here in this level.')],
  ];
}

/** @type {(game: Game, control: Scaling.Control) => HTMLElement} */
function field(game, control) {
  const { id, label, options } = control,
    reason = game.board.disabled[id],
    isNumeric = options.every(option => typeof option.value === 'number'),
    name = h('b', null, label, game.newControls.includes(control) && newBadge());
  return h('fieldset', { name: id, disabled: Boolean(reason), 'aria-label': label },
    h('div', { className: 'split' }, name, isNumeric && stepper(game, control)),
    reason ? h('p', { className: 'reason' }, marked(reason)) : help(marked(control.help)),
    !isNumeric && !reason && choices(game, control));
}

/** @type {(game: Game, control: Scaling.Control) => HTMLElement} */
function stepper(game, control) {
  const { id, label, options } = control,
    index = chosenIndex(control, game.board.design);
  /** @type {(sign: string, verb: string, option?: typeof options[number]) => HTMLElement} */
  const step = (sign, verb, option) =>
    button(sign, () => option && game.change({ [id]: option.value }), {
      'aria-label': `${verb} ${label}, now ${options[index].label}`,
      'aria-disabled': !option,
      'data-key': `${verb}-${id}`,
    });
  const select = h('select', { 'aria-label': label, 'data-key': `select-${id}` },
    options.map((option, nth) => h('option', { selected: nth === index }, option.label)));
  select.onchange = () => game.change({ [id]: options[select.selectedIndex].value });
  return h('div', { className: 'stepper' },
    step('−', 'Decrease', options[index - 1]),
    select,
    step('+', 'Increase', options[index + 1]));
}

/** @type {(game: Game, control: Scaling.Control) => HTMLElement[]} */
function choices(game, control) {
  return control.options.map(({ value, label, help: detail }, nth) => {
    const input = h('input', {
      type: 'radio',
      name: `scaling-${control.id}`,
      value,
      checked: nth === chosenIndex(control, game.board.design),
      onchange: () => game.change({ [control.id]: value }),
      'data-key': `${control.id}-${value}`,
    });
    return h('label', { className: 'choice' }, input,
      h('span', null, label, ' ', detail && h('small', null, marked(detail))));
  });
}
