/** Puts the cases into a page: the test itself, a lesson's last question, or the map's stars. */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { asset } from '../site/assets.js';
import { onStoreChange, store } from '../stage/storage.js';
import { addAttempt, currentMinute, savedAttempts } from './attempts.js';
import { CaseView } from './case.js';
import { markStations, masteryList } from './mastery.js';
import { Quiz } from './quiz.js';
import { dueCases } from './review.js';

export async function enableCases() {
  const element = document.querySelector('[data-case], [data-quiz], [data-mastery]');
  if (!(element instanceof HTMLElement)) return;
  try {
    /** @type {Case[]} */
    const cases = await asset('cases');
    const own = cases.find(item => item.name === element.dataset.case);
    if (own) fill(element, lessonCase(own));
    else if ('quiz' in element.dataset) new Quiz(element, cases);
    else {
      showMastery(element, cases);
      onStoreChange(() => showMastery(element, cases));
    }
  } catch (error) {
    fill(element, h('p', { role: 'status' }, refusal(error)));
  }
}

/** A reload returns to the choice of a fix. After that, it starts afresh. @param {Case} item */
function lessonCase(item) {
  const key = `case/${item.number}`;
  const savedStep = store.get(key);

  /** @type {import('./case.js').Options['save']} */
  const save = ({ step, fix }, isSolved) => {
    const awaitsFix = item.mistakes.length > 0 && fix === undefined;
    store.set(key, awaitsFix ? String(step) : '');
    if (isSolved !== undefined) addAttempt(item, isSolved);
    return true;
  };

  return new CaseView(item, { picks: savedStep ? { step: Number(savedStep) } : {}, save }).element;
}

/** @type {(element: HTMLElement, cases: Case[]) => void} */
function showMastery(element, cases) {
  const attempts = savedAttempts();
  if (!attempts.length) return;
  const isDue = dueCases(cases, attempts, currentMinute()).length > 0;
  const review = h(
    'a',
    { href: 'what-broke.html#review', className: 'primary' },
    'Review what you missed',
  );
  const key = h('p', null, "On the map, ★ marks each lesson for which you've solved a case.");
  fill(
    element,
    masteryList(cases, attempts),
    key,
    isDue && h('p', { className: 'buttons' }, review),
  );
  markStations(cases, attempts);
}
