/** Remembers how far the reader got in each lesson, and fills in the map on the front page. */
import { fill, h } from '../dom.js';
import { remembered, shareOnDisk, sharedOnDisk } from '../stage/storage.js';

const STORAGE_KEY = 'splitbrain-progress';
/** How long a heading must stay on screen to count as seen, which a jump to the end doesn't do. */
const GLANCE_MS = 300;
/** An import must not fill the cookie. */
const LESSONS_MAX = 60;

/** A lesson only ever moves forward through these states. */
const STATES = /** @type {const} */ (['new', 'started', 'path', 'finished']);
const LABELS = { new: '', started: 'started', path: 'done for the path', finished: 'finished' };

/** @typedef {(typeof STATES)[number]} State */

/** The state of each lesson, by file name. */
function savedProgress() {
  return new URLSearchParams(sharedOnDisk(STORAGE_KEY) ?? remembered(STORAGE_KEY) ?? '');
}

/** @param {URLSearchParams} progress */
function save(progress) {
  remembered(STORAGE_KEY, String(progress));
  shareOnDisk(STORAGE_KEY, String(progress));
}

/** @param {string} file @returns {State} */
function stateOf(file) {
  const saved = savedProgress().get(file);
  return STATES.find(state => state === saved) ?? 'new';
}

/** @param {string} file @param {State} state */
function advance(file, state) {
  if (STATES.indexOf(stateOf(file)) >= STATES.indexOf(state)) return;
  const progress = savedProgress();
  progress.set(file, state);
  save(progress);
}

export const lessonStates = () => Object.fromEntries(savedProgress());

/** Unknown states are ignored. @param {Record<string, string>} lessons */
export function addLessonStates(lessons) {
  const pages = Object.keys(lessons).filter(file => /^[a-z-]{1,30}\.html$/.test(file));
  for (const file of pages.slice(0, LESSONS_MAX)) {
    advance(file, STATES.find(state => state === lessons[file]) ?? 'new');
  }
}

/** Records that this lesson was opened, and when the reader has read up to one of its ends. */
export function trackProgress() {
  const file = document.documentElement.dataset.tour ?? '';
  // The manual's pages aren't on the map.
  if (file.includes('/')) return;
  advance(file, 'started');
  const headings = [...document.querySelectorAll('main h2')];
  const pathEnd = document.querySelector('.path-end');
  const end = document.querySelector('#sources') ?? document.querySelector('footer');
  /** @type {Set<Element>} */
  const seen = new Set();
  /** Jumping straight to an end isn't reading. @param {Element?} marker */
  const hasReadUpTo = marker => {
    if (!marker || !seen.has(marker)) return false;
    const earlier = headings.filter(heading => precedes(heading, marker));
    return 2 * earlier.filter(heading => seen.has(heading)).length >= earlier.length;
  };
  /** @param {Element} element */
  const markSeen = element => {
    seen.add(element);
    if (hasReadUpTo(end)) advance(file, 'finished');
    else if (hasReadUpTo(pathEnd)) advance(file, 'path');
  };
  /** @type {Map<Element, number>} */
  const timers = new Map();
  const observer = new IntersectionObserver(entries => {
    for (const { target, isIntersecting } of entries) {
      clearTimeout(timers.get(target));
      const delay = target === pathEnd ? 0 : GLANCE_MS;
      if (isIntersecting) timers.set(target, setTimeout(() => markSeen(target), delay));
    }
  });
  for (const element of [...headings, pathEnd, end]) if (element) observer.observe(element);
}

/** @param {Element} first @param {Element} second */
function precedes(first, second) {
  return Boolean(first.compareDocumentPosition(second) & Node.DOCUMENT_POSITION_FOLLOWING);
}

/** Fills in the map's stations, and points the link to the two-hour path at its next step. */
export function showProgress() {
  const stations = [...document.querySelectorAll('a')].filter(link => link.matches('.map li a'));
  if (!stations.length) return;
  if (!document.querySelector('.map-key')) document.querySelector('.map')?.before(mapKey());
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
    h('span', { 'data-state': 'path', 'data-step': '✓' }, 'Step done'),
    h('button', { type: 'button', onclick: clearProgress }, 'Clear my progress'));
}

function clearProgress() {
  if (!confirm('Mark every lesson as unread? Your predictions, cases and stars are kept.')) return;
  save(new URLSearchParams({ 'index.html': 'started' }));
  location.reload();
}
