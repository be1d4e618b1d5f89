/** Shows what the reader has mastered, on the map and on the test's own page. */
import { h } from '../dom.js';
import { currentMinute } from './attempts.js';
import { DAY, standings } from './review.js';
import { TOPICS } from './topics.js';

/** @type {(cases: Case[], attempts: Attempt[]) => HTMLElement} */
export function masteryList(cases, attempts) {
  const items = standings(cases, attempts).map(standing => {
    const { state, text } = describe(standing);
    return h(
      'li',
      { 'data-standing': state },
      h('b', null, TOPICS[standing.topic]),
      ' ',
      h('span', null, text),
    );
  });
  return h('ul', { className: 'mastery', ariaLabel: 'What you have mastered' }, items);
}

/** @param {Standing} standing */
function describe({ isMastered, solved, due }) {
  if (isMastered) return { state: 'mastered', text: '✓ Mastered' };
  if (due === undefined)
    return { state: 'new', text: solved ? `${solved} solved` : 'Not tried yet' };
  if (due <= currentMinute()) return { state: 'due', text: 'Review now' };
  const days = Math.round((due - currentMinute()) / DAY);
  return { state: 'waiting', text: days < 2 ? 'Review soon' : `Review in ${days} days` };
}

/**
 * Adds a star to each lesson that has a solved case.
 * @type {(cases: Case[], attempts: Attempt[]) => void}
 */
export function markStations(cases, attempts) {
  // Repeating an answer that has just been shown earns nothing.
  const solved = cases.filter(item => {
    const own = attempts.filter(attempt => attempt.number === item.number);
    const missedAt = own.findLast(attempt => !attempt.isSolved)?.minute ?? -Infinity;
    return own.some(attempt => attempt.minute > missedAt + DAY);
  });
  const pages = new Set(solved.map(item => item.lesson));
  for (const station of document.querySelectorAll('.map [data-page]')) {
    station.querySelector('.star')?.remove();
    if (!pages.has(station.getAttribute('data-page') ?? '')) continue;
    station.append(h('span', { className: 'star', role: 'img', ariaLabel: 'case solved' }, ' ★'));
  }
}
