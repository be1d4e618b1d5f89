/** The live picture, with a button over each tier. */
import { h } from '../dom.js';
import { layOut } from './layout.js';
import { Scene, inventory } from './picture.js';
import { surface } from './surface.js';
import { TIERS, controlsOf } from './tiers.js';
import { button, newBadge, refill } from './widgets.js';

/**
 * @import { Game } from './game.js'
 * @import { Card } from './layout.js'
 * @import { Playback } from './playback.js'
 */

/** @type {(game: Game, playback: Playback, theme: string) => HTMLElement} */
export function boardView(game, playback, theme) {
  const targets = h('div', { role: 'group', 'aria-label': 'Your architecture', tabIndex: -1 });
  /** @type {Scene | null} */
  let scene = null;
  const { canvas, redraw } = surface(theme, (width, height) => {
    if (scene?.layout.width !== width || scene.layout.height !== height) {
      const layout = layOut(game.board, game.controls, width, height);
      scene = new Scene(game.board, layout, game.report ?? game.opening?.report ?? null);
      // A part that isn't there can't fail.
      const cards = layout.cards
        .filter(card => game.step !== 'predict' || card.machines.length)
        .filter(card => !game.isFirstLook || card.tier === 'app');
      refill(targets, cards.map(card => target(game, card)));
    }
    return scene.draw(playback.time);
  });
  game.listeners.push(() => {
    scene = null;
    redraw();
  });
  playback.listeners.push(redraw);
  playback.watch(canvas);
  return h('div', { className: 'board' }, canvas, targets);
}

/** @type {(game: Game, card: Card) => HTMLElement} */
function target(game, card) {
  const { tier, region, x, y, w, h: height } = card,
    { regions } = game.board,
    isSlot = !card.machines.length,
    { name, short } = isSlot && region ? { name: 'Second region', short: 'Region' } : TIERS[tier],
    // Only one region gets badges. The users' controls are mostly about the last one.
    hasBadges = region === (tier === 'users' ? regions.length - 1 : 0),
    isNew = hasBadges && game.step === 'design' && controlsOf(game.newControls, tier).length > 0,
    place = regions.length > 1 ? ` in ${regions[region]}` : '';
  const content = isSlot ? [h('b', null, '+ Add'), ' ', w < 110 ? short : name] : [
    h('span', { className: 'spoken' }, [name + place, ...inventory(card, game.board)].join(', ')),
    hasBadges && controlsOf(game.controls, tier).length > 0 &&
      h('span', { className: 'edit', 'aria-hidden': 'true' }),
  ];
  const onclick = () => {
    if (game.step === 'predict') return game.predict(tier);
    return isSlot ? game.add(tier) : game.select(tier);
  };
  const element = button([content, isNew && !game.isFirstLook && newBadge()], onclick, {
    className: isSlot ? 'tier slot' : 'tier',
    'aria-pressed': game.step === 'design' && game.tier === tier,
    'data-key': `${tier}-${region}`,
  });
  Object.assign(element.style, {
    left: `${x}px`,
    top: `${y}px`,
    width: `${w}px`,
    height: `${height}px`,
  });
  return element;
}
