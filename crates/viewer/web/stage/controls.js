/** The buttons, switches and sliders that lesson figures and the playground have in common. */
import { h, set } from '../dom.js';
import { visible } from '../words.js';
import { playgroundUrl } from './engine.js';

/**
 * Shows an element only while it's needed. If it disappears with the focus, the picture takes it.
 * @type {(player: Player, element: HTMLElement, isNeeded: () => boolean) => HTMLElement}
 */
export function onlyWhen(player, element, isNeeded) {
  player.listeners.push(() => {
    const isHidden = !isNeeded();
    if (isHidden && element.contains(document.activeElement)) {
      const picture = element.closest('.frame')?.querySelector('.screen');
      if (picture instanceof HTMLElement) picture.focus({ preventScroll: true });
    }
    set(element, 'hidden', isHidden);
  });
  return element;
}

/**
 * @type {(player: Player, text: string | (() => string), act: () => unknown,
 * isNeeded: () => boolean) => HTMLElement}
 */
export function optionalButton(player, text, act, isNeeded) {
  const it = h('button', { type: 'button', onclick: act });
  player.listeners.push(() => set(it, 'textContent', typeof text === 'string' ? text : text()));
  return onlyWhen(player, it, isNeeded);
}

/**
 * An on/off switch.
 * @type {(player: Player, text: string, isOn: () => boolean, flip: (isOn: boolean) => unknown) =>
 * HTMLElement}
 */
export function toggle(player, text, isOn, flip) {
  const it = h('button', { type: 'button', role: 'switch', onclick: () => flip(!isOn()) }, text);
  player.listeners.push(() => set(it, 'ariaChecked', `${isOn()}`));
  return it;
}

/** @type {(player: Player, text: string) => HTMLElement} */
export function playgroundLink(player, text) {
  const link = h('a', { title: 'Open this moment in the playground, with every control' }, text);
  player.listeners.push(() => set(link, 'href', playgroundUrl(player.link())));
  return link;
}

/**
 * The control with which a figure begins, and one that leads back once there is a way back.
 * @type {(player: Player) => HTMLElement[]}
 */
export function mainControls(player) {
  const play = h('button', { type: 'button', className: 'play', onclick: () => player.toggle() });
  const back = h(
    'button',
    { type: 'button', onclick: () => player.reach(player.step - 1) },
    'Back',
  );
  player.listeners.push(() => {
    const { isPlaying, isBetween, isAtEnd, isOwn, paragraph, time, film } = player;
    const isBack = Boolean(paragraph) && time > film.begin,
      onward = isBetween && isBack ? 'Next' : isAtEnd && !isOwn ? 'Again' : 'Play';
    const text = isPlaying ? 'Pause' : onward;
    set(play, 'textContent', text);
    if (!isBack && document.activeElement === back) play.focus();
    set(back, 'hidden', !isBack);
  });
  return [play, back];
}

/** Whether a run follows a script's steps, with no load. @type {(film: Film) => boolean} */
export const isScripted = ({ header }) =>
  !header.load && (header.told !== undefined || Boolean(header.goes_on));

/** The sliders that a script declares. @type {(player: Player) => HTMLElement[]} */
export const scriptSliders = player =>
  (player.film.header.sliders ?? []).map(it =>
    slider(
      player,
      it,
      () => player.play.set?.[it.name],
      value => {
        const others = Object.entries(player.play.set ?? {}).filter(([name]) => name !== it.name);
        const all = value === undefined ? others : [...others, [it.name, value]];
        return { set: Object.fromEntries(all) };
      },
    ),
  );

/** The sliders for message loss, latency and quorum size. @type {(it: Player) => HTMLElement[]} */
export function networkSliders(player) {
  if (!isScripted(player.film)) return [];
  const { latency, quorum } = player.film.header.script,
    { nodes } = player.film.states;
  const all = [
    setting(player, 'Loss', 'loss', [0, 60, 5], '%'),
    setting(player, 'Latency', 'latency', [Math.ceil(latency / 4), latency * 5, 1], 'ms'),
  ];
  if (quorum !== null) all.push(setting(player, 'Quorum', 'quorum', [1, nodes, 1], ` of ${nodes}`));
  return all;
}

/**
 * Changes the whole run. Under a load, only the chart shows the effect, so a figure that stands
 * still goes to its end.
 * @type {(player: Player, changes: () => Partial<Play>, bug?: string | null) => Promise<void>}
 */
export async function alter(player, changes, bug) {
  await player.change(changes, bug);
  if (player.film.header.load && !player.isPlaying && !player.error) player.seek(Infinity);
}

/**
 * The slider of a setting that every script has.
 * @type {(player: Player, label: string, name: 'loss' | 'latency' | 'quorum', range: number[],
 * unit: string) => HTMLElement}
 */
const setting = (player, label, name, [min, max, step], unit) =>
  slider(
    player,
    { label, name, min, max, step, unit, usual: player.film.header.script[name] ?? 0 },
    () => player.play[name],
    value => ({ [name]: value }),
  );

/**
 * A slider holds for the whole run. `undefined` stands for the value of the script.
 * @type {(player: Player, slider: Slider, read: () => number | undefined, write: (value: number |
 * undefined) => Partial<Play>) => HTMLElement}
 */
function slider(player, { label, min, max, step, unit, usual }, read, write) {
  const shown = h('span', { 'aria-hidden': 'true' });
  const words = () => (unit === 'switch' ? ['off', 'on'][input.valueAsNumber] : input.value + unit);
  const tell = () => set(shown, 'textContent', (input.ariaValueText = words()));
  const input = h('input', {
    type: 'range',
    min,
    max,
    step,
    oninput: tell,
    onchange: () =>
      alter(player, () => write(input.valueAsNumber === usual ? undefined : input.valueAsNumber)),
  });
  let known = NaN;
  player.listeners.push(() => {
    const value = read() ?? usual;
    if (value === known || (player.waiting && !Number.isNaN(known))) return;
    input.valueAsNumber = known = value;
    tell();
  });
  return h('label', null, visible(label, 30), input, shown);
}
