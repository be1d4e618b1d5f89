/** Puts the reader at the right place in a lesson. */

/** The paragraphs, figures and headings. A figure takes its picture's place when it loads. */
const BLOCKS = 'main > *, main > details > *, .pin-text > *';
const FOLDS = 'main > details';
const INPUTS = ['pointerdown', 'keydown', 'wheel', 'hashchange'];

/** @typedef {{ block: number, top: number, unfolded: boolean[] }} Position */

/**
 * Returns the reader to the same place after a reload or Back. The browser's own position can be a
 * screen off, because figures change height when they load, so this one is relative to the block in
 * the middle of the screen. It belongs to one tab, and is therefore not in the store.
 */
export function keepPosition() {
  const key = `splitbrain-position/${location.pathname}`;

  try {
    const storage = sessionStorage;
    addEventListener('pagehide', () => storage.setItem(key, JSON.stringify(currentPosition())));

    const saved = storage.getItem(key);
    if (saved && !isFreshVisit()) restore(JSON.parse(saved));
  } catch {
    // If storage is blocked, the browser's own position will do.
  }
}

/** Whether the reader came by a link, rather than by a reload or Back. */
export function isFreshVisit() {
  const [visit] = /** @type {PerformanceNavigationTiming[]} */ (
    performance.getEntriesByType('navigation')
  );
  return visit?.type === 'navigate';
}

/** @returns {Position} */
function currentPosition() {
  const boxes = [...document.querySelectorAll(BLOCKS)].map(block =>
    block.checkVisibility() ? block.getBoundingClientRect() : undefined);
  const block = boxes.findLastIndex(box => box && box.top < innerHeight / 2);
  const unfolded = [...document.querySelectorAll(FOLDS)].map(fold => fold.hasAttribute('open'));
  return { block, top: boxes[block]?.top ?? 0, unfolded };
}

/** Holds the block in place while the figures load, until the reader moves. @param {Position} at */
function restore({ block, top, unfolded }) {
  for (const [index, fold] of document.querySelectorAll(FOLDS).entries()) {
    if (unfolded[index]) fold.setAttribute('open', '');
  }

  let held = { y: scrollY, height: 0 };
  const observer = new ResizeObserver(() => {
    const element = document.querySelectorAll(BLOCKS)[block];
    if (element) scrollBy(0, element.getBoundingClientRect().top - top);
    held = { y: scrollY, height: document.body.offsetHeight };
  });
  const release = () => observer.disconnect();

  const hold = () => {
    observer.observe(document.body);
    for (const type of INPUTS) addEventListener(type, release, { once: true });
    // Dragging the scroll bar sends no input events.
    addEventListener('scroll', () => {
      if (scrollY !== held.y && document.body.offsetHeight === held.height) release();
    });
  };

  // The browser restores its own position until the page has loaded.
  if (document.readyState === 'complete') hold();
  else addEventListener('load', hold);
}

/** Unfolds an optional section whenever the address points to one of its headings. */
export function revealTarget() {
  const reveal = () => {
    const heading = document.getElementById(location.hash.slice(1));
    const next = heading?.nextElementSibling;
    if (next instanceof HTMLDetailsElement) next.open = true;
    const enclosing = heading?.closest('details');
    if (!enclosing || enclosing.open) return;
    enclosing.open = true;
    heading?.scrollIntoView();
  };
  addEventListener('hashchange', reveal);
  reveal();
}
