/** Shows what the reader has mastered, on the map and on the test's own page. */
import { h } from '../dom.js';
import { currentMinute } from './attempts.js';
import { DAY, standings } from './review.js';
import { TOPICS } from './topics.js';

/** @type {(cases: Case[], attempts: Attempt[]) => HTMLElement} */
export function masteryList(cases, attempts) {
  const items = standings(cases, attempts).map(standing => {
    const { state, text } = describe(standing);
    return h('li', { 'data-standing': state }, h('b', null, TOPICS[standing.topic]), ' ', h('span', null, text));
  });
  return h('ul', { className: 'mastery', ariaLabel: 'What you have mastered' }, items);
}

/** @param {Standing} standing */
function describe({ isMastered, solved, due }) {
  if (isMastered) return { state: 'mastered', text: '★ Mastered' };
  if (due === undefined) return { state: 'new', text: solved ? `${solved} solved` : 'Not tried yet' };
  const days = Math.ceil((due - currentMinute()) / DAY);
  if (days <= 0) return { state: 'due', text: 'Review now' };
  return { state: 'waiting', text: days === 1 ? 'Review within a day' : `Review in ${days} days` };
}

/** Adds a star to each lesson that has a solved case. @type {(cases: Case[], attempts: Attempt[]) => void} */
export function markStations(cases, attempts) {
  const latest = new Map(attempts.map(attempt => [attempt.number, attempt.isSolved]));
  const solved = cases.filter(item => latest.get(item.number));
  const pages = new Set(solved.map(item => item.reading.href.split('#')[0]));
  for (const station of document.querySelectorAll('.map [data-page]')) {
    station.querySelector('.star')?.remove();
    if (!pages.has(station.getAttribute('data-page') ?? '')) continue;
    station.append(h('span', { className: 'star', role: 'img', ariaLabel: 'case solved' }, ' ★'));
  }
}
