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

/**
 * Message loss, latency and quorum size, which a script has without declaring them.
 * @type {(film: Film) => (Slider & { name: 'loss' | 'latency' | 'quorum' })[]}
 */
export function networkSettings({ header: { script }, states: { nodes } }) {
  const { latency, quorum } = script;
  const latencies = { min: Math.ceil(latency / 4), max: latency * 5, step: 1 };
  const quorums = { min: 1, max: nodes, step: 1 };

  /** @type {ReturnType<typeof networkSettings>} */
  const all = [
    { label: 'Loss', name: 'loss', min: 0, max: 60, step: 5, unit: '%', usual: script.loss ?? 0 },
    { label: 'Latency', name: 'latency', ...latencies, unit: 'ms', usual: latency },
  ];
  if (quorum !== null) {
    all.push({ label: 'Quorum', name: 'quorum', ...quorums, unit: ` of ${nodes}`, usual: quorum });
  }
  return all;
}

/** The sliders for the network settings. @type {(it: Player) => HTMLElement[]} */
export function networkSliders(player) {
  if (!isScripted(player.film)) return [];

  return networkSettings(player.film).map(it =>
    slider(player, it, () => player.play[it.name], value => ({ [it.name]: value })));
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
 * How a slider shows a value, such as "20ms".
 * @type {(film: Film, slider: Pick<Slider, 'label' | 'unit'>, value: number) => string}
 */
export const sliderWords = ({ lesson }, { label, unit }, value) =>
  lesson.say(`slider ${label} ${value}`) ??
  (unit === 'switch' ? ['off', 'on'][value] : `${value}${unit}`);

/**
 * A slider holds for the whole run. `undefined` stands for the value of the script.
 * @type {(player: Player, slider: Slider, read: () => number | undefined, write: (value: number |
 * undefined) => Partial<Play>) => HTMLElement}
 */
function slider(player, { label, min, max, step, unit, usual }, read, write) {
  const shown = h('span', { 'aria-hidden': 'true' });
  const words = () => sliderWords(player.film, { label, unit }, input.valueAsNumber);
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
