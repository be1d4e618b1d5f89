/** Records how far the reader got in a lesson, over any number of visits. */
import { addRecord } from '../progress/records.js';
import { store } from '../stage/storage.js';

/** How long a section must stay on screen to count as seen, which a jump past it doesn't do. */
const GLANCE_MS = 300;

export function trackReading() {
  const file = document.documentElement.dataset.tour ?? '';
  // The manual's pages aren't on the map.
  if (file.includes('/')) return;

  const headings = [...document.querySelectorAll('main h2')];
  const pathEnd = document.querySelector('.path-end');
  const end = document.querySelector('#sources') ?? document.querySelector('footer');
  /** @param {string} state */
  const advance = state => addRecord(`lesson/${file}`, state);

  /** Jumping straight to an end isn't reading. @param {Element?} marker */
  const hasReadUpTo = marker => {
    if (!marker || marker.getBoundingClientRect().top > innerHeight) return false;

    const seen = store.get(`sections/${file}`).split(' ');
    const earlier = headings.filter(heading => precedes(heading, marker));
    return 2 * earlier.filter(heading => seen.includes(heading.id)).length >= earlier.length;
  };

  advance('started');
  watchSections(headings, seen => {
    addRecord(`sections/${file}`, seen.map(heading => heading.id).join(' '));
    if (hasReadUpTo(end)) advance('finished');
    else if (hasReadUpTo(pathEnd)) advance('path');
  });

  // The box has told the reader that the step is done, so the map must agree.
  for (const type of ['click', 'auxclick']) {
    pathEnd?.querySelector('a')?.addEventListener(type, () => advance('path'));
  }
}

/**
 * Reports the headings of the sections that have been on screen for a glance, in whole or in part.
 * @type {(headings: Element[], onSeen: (seen: Element[]) => void) => void}
 */
function watchSections(headings, onSeen) {
  let isWatching = false;

  const watch = () => {
    if (isWatching) return;
    isWatching = true;
    const before = sectionsOnScreen(headings);
    const startY = scrollY;

    setTimeout(() => {
      isWatching = false;
      onSeen(sectionsOnScreen(headings).filter(heading => before.includes(heading)));
      if (scrollY !== startY) watch();
    }, GLANCE_MS);
  };

  addEventListener('scroll', watch);
  watch();
}

/** @param {Element[]} headings */
function sectionsOnScreen(headings) {
  const tops = headings.map(heading => heading.getBoundingClientRect().top);
  return headings.filter((_, index) => {
    const bottom = tops[index + 1] ?? Infinity;
    return tops[index] < innerHeight && bottom > 0;
  });
}

/** @param {Element} first @param {Element} second */
function precedes(first, second) {
  return Boolean(first.compareDocumentPosition(second) & Node.DOCUMENT_POSITION_FOLLOWING);
}
