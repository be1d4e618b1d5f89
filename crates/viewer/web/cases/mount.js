/** Puts the cases into a page: the test itself, a lesson's last question, or the map's stars. */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { asset } from '../site/assets.js';
import { currentMinute, savedAttempts } from './attempts.js';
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
    if (own) fill(element, new CaseView(own).element);
    else if ('quiz' in element.dataset) new Quiz(element, cases);
    else {
      showMastery(element, cases);
      // After Back, the browser may show the page as it was left.
      addEventListener('pageshow', () => showMastery(element, cases));
    }
  } catch (error) {
    fill(element, h('p', { role: 'status' }, refusal(error)));
  }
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
