/**
 * A figure that several parts of a lesson share. There is one live figure, which moves to the slot
 * that the reader is looking at. Any other slot on screen shows a snapshot of it.
 */
import { h } from '../dom.js';
import { makeSlots } from './pin-layout.js';
import { sectionStyles } from './sections.js';

const PAGE_STYLES = 'head :is(link[rel=stylesheet], style)';
/** A slot only sticks within this distance of the screen, so a jump finds it in its own place. */
const NEAR_PX = 400;
/** Snapshots catch up once the figure has been still for this long. */
const STILL_MS = 100;

export class SharedFigure {
  /** Holds the placeholder, and then the live figure that replaces it. */
  carrier = h('div', { className: 'carrier' });
  /** The slots, each with the element for its snapshot. @type {Map<HTMLElement, HTMLElement>} */
  #snapshots;
  #current;

  /** @param {HTMLElement} placeholder @param {HTMLElement[]} links */
  constructor(placeholder, links) {
    placeholder.replaceWith(this.carrier);
    this.carrier.append(placeholder);

    const slots = makeSlots(this.carrier, links);
    this.#current = slots[0];
    this.#snapshots = new Map(slots.map(slot => [slot, slot.appendChild(emptySnapshot())]));
    for (const slot of slots) {
      slot.dataset.slotFor = placeholder.dataset.figure;
      slot.addEventListener('click', () => this.#moveTo(slot));
      slot.parentElement?.addEventListener('focusin', () => this.#uncoverFocus(slot));
    }

    holdLinksInPlace(this.carrier, links);
    this.#follow();
    const resizes = new ResizeObserver(() => {
      this.#measure();
      requestAnimationFrame(() => this.#resized());
    });
    resizes.observe(this.carrier);
    whenRedrawn(this.carrier, () => {
      this.#measure();
      this.#refreshSnapshots();
    });
    for (const type of ['scroll', 'resize']) addEventListener(type, () => this.#follow());
    addEventListener('toggle', () => this.#follow(), { capture: true });
    addEventListener('beforeprint', () => this.#moveTo(slots[0]));
  }

  /** Brings the figure to a link, and into view. @param {HTMLElement} link */
  showAt(link) {
    const slots = this.#shownSlots();
    const below =
      link.closest('li, .dock')?.lastElementChild ?? link.closest('p')?.nextElementSibling;
    const slot = slots.find(it => it === below) ?? nearest(slots, link.getBoundingClientRect().top);

    if (slot) this.#moveTo(slot);
    this.reveal();
  }

  /** A prediction above the figure's frame may stay out of view. */
  reveal() {
    // The browser would scroll to where the figure is stuck, instead of where it belongs.
    this.#current.classList.remove('near');
    frameOf(this.carrier).scrollIntoView({ block: 'nearest' });
    this.#markNearSlots();
  }

  /**
   * The browser doesn't scroll to a control that a stuck slot covers or crops.
   * @param {HTMLElement} slot
   */
  #uncoverFocus(slot) {
    const focused = slot.parentElement?.querySelector(':focus-visible');
    if (!focused || !slot.matches('.dock > *, .side') || !slot.checkVisibility()) return;

    const isCropped = this.carrier.getBoundingClientRect().top < slot.getBoundingClientRect().top;
    if (slot.contains(focused) && isCropped) this.reveal();
    focused.scrollIntoView({ block: 'nearest' });
  }

  #markNearSlots() {
    for (const slot of this.#snapshots.keys()) {
      const top = slot.parentElement?.getBoundingClientRect().top ?? 0;
      slot.classList.toggle('near', top < innerHeight + NEAR_PX);
    }
  }

  /** Tells pins.css where the picture is, which it takes to be the figure's tallest part. */
  #measure() {
    const { top, height } = this.carrier.getBoundingClientRect();
    const boxes = [...frameOf(this.carrier).children].map(part => part.getBoundingClientRect());
    const [picture] = boxes.toSorted((first, second) => second.height - first.height);
    if (height === 0) return;

    // A placeholder's image may not be laid out yet.
    const pictureTop = picture?.height ? picture.top - top : 0;
    for (const { style } of this.#snapshots.keys()) {
      style.setProperty('--figure-height', `${height}px`);
      style.setProperty('--picture-top', `${pictureTop}px`);
    }
    this.#current.style.setProperty('--height', `${height}px`);
  }

  #shownSlots() {
    return [...this.#snapshots.keys()].filter(slot => slot.checkVisibility());
  }

  #follow() {
    this.#markNearSlots();

    const { top, bottom } = this.carrier.getBoundingClientRect();
    const isWhole = top >= -1 && bottom <= innerHeight + 1;
    const hasFocus = this.carrier.contains(document.activeElement);
    const isInUse = isOnScreen(this.carrier) && (isWhole || hasFocus);

    const best = nearest(this.#shownSlots(), innerHeight / 2);
    if (best && !isInUse) this.#moveTo(best);
    this.#updateSnapshots();
  }

  /** @param {HTMLElement} slot */
  #moveTo(slot) {
    if (slot === this.#current) return;

    // The slot that the figure leaves keeps its height, so that the text doesn't move.
    const left = this.#current;
    left.style.setProperty('--height', `${this.carrier.offsetHeight}px`);

    const { top, bottom } = slot.getBoundingClientRect();
    this.#current = slot;
    slot.prepend(this.carrier);
    this.#measure();

    // The figure may have changed its height since it was here, and the text below is in view.
    const shift = slot.getBoundingClientRect().bottom - bottom;
    const isAboveText = top < 0 && bottom > 0 && bottom < innerHeight && !slot.matches('.pin > *');
    if (isAboveText && shift !== 0) scrollBy(0, shift);
    this.#updateSnapshots();
  }

  #updateSnapshots() {
    for (const [slot, snapshot] of this.#snapshots) {
      const isNeeded = slot !== this.#current && isOnScreen(slot);
      if (isNeeded && snapshot.hidden) copyInto(snapshot, this.carrier);
      snapshot.hidden = !isNeeded;
    }
  }

  #refreshSnapshots() {
    for (const snapshot of this.#snapshots.values()) {
      if (!snapshot.hidden) copyInto(snapshot, this.carrier);
    }
  }

  #resized() {
    // A snapshot may still show the placeholder.
    this.#refreshSnapshots();

    const height = this.carrier.offsetHeight;
    for (const slot of this.#snapshots.keys()) {
      // A slot further down can change its height without moving what the reader sees.
      const isAhead = slot.getBoundingClientRect().top > innerHeight;
      if (isAhead && height > 0) slot.style.setProperty('--height', `${height}px`);
    }
  }
}

/**
 * A figure changes its height as it loads. The browser holds the top of the screen still, so a link
 * below the figure would slip from under the reader's finger. Once the figure is in use, its own
 * controls matter more.
 * @param {HTMLElement} carrier @param {HTMLElement[]} links
 */
function holdLinksInPlace(carrier, links) {
  /** @param {Element} element */
  const topOf = element => element.getBoundingClientRect().top;
  /** @type {{ link: HTMLElement, top: number } | undefined} */
  let held;
  let height = carrier.offsetHeight;

  const remember = () => {
    // The link has already moved, and the observer is about to put it back.
    if (carrier.offsetHeight !== height) return;

    const target = document.querySelector(':target');
    const isHeldAbove = scrollY === 0 || (target && isOnScreen(target));
    const link = links.find(it => isOnScreen(it) && topOf(it) > topOf(carrier));
    held = link && !isHeldAbove ? { link, top: topOf(link) } : undefined;
  };
  const resizes = new ResizeObserver(() => {
    const growth = carrier.offsetHeight - height;
    height += growth;

    // A larger shift means that the reader has jumped elsewhere.
    const shift = held ? topOf(held.link) - held.top : 0;
    if (shift !== 0 && Math.abs(shift) <= Math.abs(growth) + 1) scrollBy(0, shift);
    remember();
  });
  const release = () => {
    removeEventListener('scroll', remember);
    resizes.disconnect();
  };

  addEventListener('scroll', remember);
  resizes.observe(carrier);
  for (const control of [carrier, ...links]) {
    for (const type of ['click', 'focusin']) control.addEventListener(type, release);
  }
}

/** @param {HTMLElement} carrier @param {() => void} act */
function whenRedrawn(carrier, act) {
  let timer = 0;
  const wait = () => {
    clearTimeout(timer);
    timer = setTimeout(act, STILL_MS);
  };

  new MutationObserver(wait).observe(carrier, { subtree: true, childList: true, attributes: true });
  carrier.addEventListener('painted', wait);
}

/** The figure or its placeholder, without a live prediction. @param {HTMLElement} carrier */
function frameOf(carrier) {
  const frame = carrier.querySelector(':is(.stage, .chat) > .frame');
  return frame ?? carrier.firstElementChild ?? carrier;
}

/** @param {HTMLElement[]} slots @param {number} y */
function nearest(slots, y) {
  /** @param {HTMLElement} slot */
  const distance = slot => {
    const { top, bottom } = slot.getBoundingClientRect();
    return Math.max(top - y, y - bottom, 0);
  };
  return slots.toSorted((first, second) => distance(first) - distance(second)).at(0);
}

/** @param {Element} element */
function isOnScreen(element) {
  const { top, bottom } = element.getBoundingClientRect();
  return bottom > 0 && top < innerHeight;
}

/** A shadow root keeps the copy's IDs and radio buttons apart from those of the live figure. */
function emptySnapshot() {
  const snapshot = h('div', { className: 'snapshot', inert: true, hidden: true });
  const root = snapshot.attachShadow({ mode: 'open' });
  root.adoptedStyleSheets = sectionStyles;
  for (const styles of document.querySelectorAll(PAGE_STYLES)) root.append(styles.cloneNode(true));
  root.append(h('div'));
  return snapshot;
}

/** @param {HTMLElement} snapshot @param {HTMLElement} carrier */
function copyInto(snapshot, carrier) {
  const copy = /** @type {HTMLElement} */ (carrier.cloneNode(true));

  // Cloning copies neither a canvas's pixels nor a menu's choice.
  const canvases = copy.querySelectorAll('canvas');
  carrier.querySelectorAll('canvas').forEach((canvas, index) => {
    if (canvas.width > 0) canvases[index].getContext('2d')?.drawImage(canvas, 0, 0);
  });
  const menus = copy.querySelectorAll('select');
  carrier.querySelectorAll('select').forEach((menu, index) => {
    menus[index].selectedIndex = menu.selectedIndex;
  });

  snapshot.shadowRoot?.lastElementChild?.replaceWith(copy);
}
