/** Shows the reader's progress on the front page's map. */
import { fill, h } from '../dom.js';
import { progressButtons } from '../progress/buttons.js';
import { LESSON_STATES } from '../progress/records.js';
import { onStoreChange, store } from '../stage/storage.js';

const LABELS = { new: '', started: 'started', path: 'done for the path', finished: 'finished' };

export function enableMap() {
  const map = document.querySelector('.map');
  if (!map) return;

  const clear = h('button', { type: 'button', onclick: markAllUnread }, 'Mark all as unread');
  map.before(mapKey());
  map.after(progressButtons(clear).element);

  showProgress();
  onStoreChange(showProgress);
}

/** @param {string} file */
function stateOf(file) {
  const saved = store.get(`lesson/${file}`);
  return LESSON_STATES.find(state => state === saved) ?? 'new';
}

/** Fills in the map's stations, and points the link to the two-hour path at its next step. */
function showProgress() {
  const stations = [...document.querySelectorAll('a')].filter(link => link.matches('.map li a'));
  for (const station of stations) {
    const state = stateOf(station.dataset.page ?? '');
    station.dataset.state = state;
    station.querySelector('.spoken')?.remove();
    if (state !== 'new') station.append(h('span', { className: 'spoken' }, ` (${LABELS[state]})`));
  }
  const steps = stations.filter(station => station.dataset.step);
  steps.sort((left, right) => Number(left.dataset.step) - Number(right.dataset.step));
  const remaining = steps.filter(step => ['new', 'started'].includes(step.dataset.state ?? ''));
  const finished = stations.filter(station => station.dataset.state === 'finished');
  const stepsDone = steps.length - remaining.length;
  const summary = document.querySelector('.map-progress');
  if (summary) {
    fill(summary, `You've done ${stepsDone} of the path's ${steps.length} steps, `,
      `and read ${finished.length} ${finished.length === 1 ? 'lesson' : 'lessons'} to the end.`);
  }
  if (stepsDone > 0) showNextStep(remaining[0]);
}

/** @param {HTMLAnchorElement | undefined} station */
function showNextStep(station) {
  const link = /** @type {HTMLAnchorElement?} */ (document.querySelector('.shortcuts a'));
  if (!link) return;
  link.href = station?.href ?? '#the-map';
  const title = station?.firstChild?.textContent;
  fill(link, title ? `Continue with ${title}` : 'Pick your next lesson');
}

function mapKey() {
  return h('p', { className: 'map-key' },
    h('span', { className: 'map-progress' }),
    h('span', { 'data-state': 'started' }, 'Started'),
    h('span', { 'data-state': 'finished' }, 'Finished'),
    h('span', { 'data-state': 'new', 'data-step': '1' }, 'On the path'),
    h('span', { 'data-state': 'path', 'data-step': '✓' }, 'Step done'));
}

function markAllUnread() {
  if (!confirm('Mark every lesson as unread? Your predictions, cases and stars are kept.')) return;
  for (const key of [...store.keys('lesson/'), ...store.keys('sections/')]) store.set(key, '');
  location.reload();
}
