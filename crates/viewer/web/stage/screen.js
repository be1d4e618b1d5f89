/**
 * The picture of the stage in a page: a canvas, and a control over each mark that can be chosen.
 */
import { paint } from '../canvas.js';
import { h, set } from '../dom.js';
import { asset, isTour } from '../site/assets.js';
import { colours } from '../theme.js';
import { scenery } from './scenery.js';
import { targets } from './targets.js';

/** The text of theme.css, once it has loaded. */
let themeCss = '';

const DARK = matchMedia('(prefers-color-scheme: dark)');
/** The number of places of a mark that slides. */
const NOTCHES = 50;
/** From this width on, the picture is enlarged if the window is tall enough. */
const WIDE = 760,
  ZOOM_MAX = 1.15;
/** In a short window, a wide picture shrinks by at most this factor. */
const ZOOM_MIN = 0.85;
/** The height to leave for the page's menu bar and the figure's text and controls. */
const SURROUNDINGS = 330;

/**
 * The element's `picture` is what it shows now.
 * @type {(player: Player, gestures: Gestures) => HTMLElement & { picture?: Frame }}
 */
export function screen(player, gestures) {
  const canvas = h('canvas', { role: 'img', 'aria-label': player.piece.title }),
    marks = h('div');
  /** @type {ReturnType<typeof screen>} */
  const box = h('div', { className: 'screen', tabIndex: -1 }, canvas, marks);
  const placeTargets = targets(box, gestures);
  /** @type {{ scene: Scenery, film: Film, view: string, height: number } | null} */
  let made = null,
    zoom = 1,
    zoomedFor = 0;
  const draw = () => {
    if (zoomedFor !== box.clientWidth) zoom = zoomFor(player, (zoomedFor = box.clientWidth));
    const width = Math.floor(box.clientWidth / zoom),
      scale = devicePixelRatio * zoom,
      context = canvas.getContext('2d');
    const { film, view, memory, time, paragraph } = player;
    if (width < 200 || !context) return;
    if (made?.scene.width !== width || made.film !== film || made.view !== view) {
      const scene = scenery(film, width, { memory, view });
      // A move never makes the picture shrink under the reader's hand.
      const least = made?.scene.width === width && made.view === view ? made.height : 0;
      made = { scene, film, view, height: Math.ceil(Math.max(least, scene.height)) };
      [canvas.width, canvas.height] = [Math.round(width * scale), Math.round(made.height * scale)];
      canvas.style.height = `${Math.round(made.height * zoom)}px`;
    }
    const { colorScheme } = getComputedStyle(box);
    const isDark = colorScheme === 'dark' || (colorScheme !== 'light' && DARK.matches);
    const { shapes, places } = made.scene.draw(time, {
      chosen: gestures.choice?.nodes,
      marks: player.marks,
      paragraph,
    });
    box.picture = {
      shapes,
      width,
      height: made.height,
      places: places.map(it => ({
        ...it,
        x: it.x * zoom,
        y: it.y * zoom,
        w: it.w * zoom,
        h: it.h * zoom,
      })),
    };
    context.setTransform(scale, 0, 0, scale, 0, 0);
    if (themeCss) paint(context, box.picture, colours(themeCss, isDark));
    // A copy of the figure has no other way to notice new pixels.
    canvas.dispatchEvent(new Event('painted', { bubbles: true }));
    placeTargets(box.picture.places);
    overlay(
      marks,
      player,
      box.picture.places.filter(({ mark }) => mark),
    );
  };
  player.listeners.push(draw);
  if (!themeCss) void loadTheme().then(draw);
  new ResizeObserver(() => requestAnimationFrame(() => player.changed())).observe(canvas);
  DARK.addEventListener('change', () => requestAnimationFrame(draw));
  return box;
}

/** The tour's script can't wait at its top level, so the first picture loads the colours. */
async function loadTheme() {
  if (isTour()) themeCss = (await asset('styles')).theme;
  else themeCss = await (await fetch(new URL('../theme.css', import.meta.url))).text();
}

/** @type {(player: Player, width: number) => number} */
function zoomFor({ film, memory, view }, width) {
  if (width < WIDE) return 1;
  const { height } = scenery(film, Math.floor(width / ZOOM_MAX), { memory, view });
  return Math.max(ZOOM_MIN, Math.min(ZOOM_MAX, (innerHeight - SURROUNDINGS) / height));
}

/**
 * An invisible button or slider lies over each mark, so that keyboards and readers of the screen
 * have them, too.
 * @type {(box: HTMLElement, player: Player, places: Place[]) => void}
 */
function overlay(box, player, places) {
  const old = new Map([...box.children].map(it => [it.getAttribute('name'), it]));
  for (const { x, y, w, h: high, mark } of places) {
    if (!mark) continue;
    const { key, value, label, slides } = mark,
      name = slides ? key : `${key} ${value}`;
    /** @type {(event: Event) => void} */
    const act = ({ target }) => {
      player.marks.set(
        key,
        slides ? /** @type {HTMLInputElement} */ (target).valueAsNumber / NOTCHES : value,
      );
      player.pause();
    };
    const control = /** @type {HTMLInputElement} */ (
      old.get(name) ??
        box.appendChild(
          slides
            ? h('input', { type: 'range', name, className: 'mark', max: NOTCHES, oninput: act })
            : h('button', { type: 'button', name, className: 'mark', onclick: act }),
        )
    );
    old.delete(name);
    set(control, 'ariaLabel', label);
    if (slides) set(control, 'valueAsNumber', Math.round(value * NOTCHES));
    Object.assign(control.style, {
      left: `${x}px`,
      top: `${y}px`,
      width: `${w}px`,
      height: `${high}px`,
    });
  }
  for (const control of old.values()) control.remove();
}
