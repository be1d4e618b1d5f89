/**
 * Makes an input act only on what the reader has seen.
 *
 * The first tap of a double tap often puts another control under the finger, such as the answer to
 * the next question. So each tap notes the controls around it, and a quick second tap is dropped
 * unless its control was already there. Pressing one button several times still works, even if the
 * page draws it anew each time.
 */

/** The usual limit for a double click. */
const DOUBLE_TAP_MS = 500;
/** How far from the first tap the second one may land, in pixels. */
const REACH = 36;
/** The controls around a tap are found by probing a grid with this spacing. */
const PROBE_STEP = 12;
/** Browsers send a tap to a control that it has narrowly missed. */
const NEAR_MISS = 12;

const CONTROLS = 'a, button, input, select, summary, [role=button]';
const TAP_EVENTS = /** @type {const} */ (['pointerdown', 'mousedown', 'pointerup', 'click']);

/**
 * @typedef {{ name: string, box: DOMRect }} Control
 * @typedef {{ x: number, y: number, time: number, controls: Control[] }} Tap
 */

export function guardAgainstDoubleTaps() {
  /** The last tap that counted. @type {Tap | undefined} */
  let latest;
  /** If the tap in progress is a second one, this is the first. @type {Tap | undefined} */
  let first;

  /** @param {PointerEvent} event */
  const beginTap = event => {
    const { clientX: x, clientY: y, timeStamp: time } = event;
    first = latest && isSecondTap(event, latest) ? latest : undefined;
    if (!first || wasSeen(event, first)) latest = { x, y, time, controls: controlsAround(x, y) };
  };

  /** @param {MouseEvent} event */
  const check = event => {
    const isFromKeyboard = event.type === 'click' && event.detail === 0;
    if (first && !isFromKeyboard && !wasSeen(event, first)) drop(event);
    if (event.type === 'click') first = undefined;
  };

  addEventListener('pointerdown', beginTap, { capture: true });
  for (const type of TAP_EVENTS) addEventListener(type, check, { capture: true });
  guardAgainstHeldEnter();
}

/** A key that is held down repeats on whichever control gets the focus next. */
function guardAgainstHeldEnter() {
  /** @type {string | undefined} */
  let pressed;

  addEventListener('keydown', event => {
    if (event.key !== 'Enter') return;

    const control = controlOf(event.target);
    const name = control && nameOf(control);
    if (!event.repeat) pressed = name;
    else if (name !== pressed) drop(event);
  }, { capture: true });
}

/** @type {(event: PointerEvent, earlier: Tap) => boolean} */
function isSecondTap({ clientX, clientY, timeStamp }, { x, y, time }) {
  return timeStamp - time < DOUBLE_TAP_MS && Math.hypot(clientX - x, clientY - y) <= REACH;
}

/** @type {(event: MouseEvent, first: Tap) => boolean} */
function wasSeen({ target, clientX: x, clientY: y }, first) {
  const control = controlOf(target);
  if (!control) return true;

  return first.controls.some(({ name, box }) => {
    const distance = Math.max(box.left - x, x - box.right, box.top - y, y - box.bottom);
    return distance <= NEAR_MISS && name === nameOf(control);
  });
}

/** @type {(x: number, y: number) => Control[]} */
function controlsAround(x, y) {
  /** @type {Set<Element>} */
  const found = new Set();
  for (let across = -REACH; across <= REACH; across += PROBE_STEP) {
    for (let down = -REACH; down <= REACH; down += PROBE_STEP) {
      const control = controlOf(document.elementFromPoint(x + across, y + down));
      if (control) found.add(control);
    }
  }

  return [...found].map(control => ({
    name: nameOf(control),
    box: control.getBoundingClientRect(),
  }));
}

/** @param {EventTarget?} target */
function controlOf(target) {
  if (!(target instanceof Element)) return undefined;
  return target.closest('label') ?? target.closest(CONTROLS) ?? undefined;
}

/**
 * A control stays the same one if only a number on it changes, but not if it leads elsewhere.
 * @param {Element} control
 */
function nameOf(control) {
  const label = (control.ariaLabel ?? control.textContent ?? '').replace(/\d+/g, '');
  return label + (control.getAttribute('href') ?? '');
}

/** @param {Event} event */
function drop(event) {
  event.preventDefault();
  event.stopImmediatePropagation();
}
