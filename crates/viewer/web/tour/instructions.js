/**
 * Keeps a figure with the sentences that link to it, and turns each instruction into a button.
 * xtask/src/tour/lesson.rs writes these links, whose titles are the steps to perform.
 */
import { h } from '../dom.js';
import { liveFigure } from './figures.js';
import { padPins } from './pin-layout.js';
import { isFreshVisit } from './position.js';
import { reachSectionOf } from './sections.js';
import { SharedFigure } from './shared-figure.js';
import { performSteps } from './steps.js';

/** An instruction with at most this many characters stays on one line. */
const SHORT = 22;

/** Instructions run one after another, so that the steps of two never mix. */
let queue = Promise.resolve();

export function enableInstructions() {
  const allLinks = [...document.querySelectorAll('a')];

  for (const placeholder of document.querySelectorAll('div')) {
    const name = placeholder.dataset.figure;
    const links = allLinks.filter(link => name && link.dataset.shows === name);
    if (links.length === 0) continue;

    const shared = new SharedFigure(placeholder, links);
    for (const link of links.filter(it => it.title)) makeButton(link, shared, placeholder);
  }

  padPins();
  addEventListener('resize', padPins);
  addEventListener('toggle', padPins, { capture: true });

  // The browser may already have scrolled to a heading that the new slots have moved.
  const hasSlots = document.querySelector('.figure-slot');
  if (hasSlots && isFreshVisit()) document.getElementById(location.hash.slice(1))?.scrollIntoView();
}

/**
 * A `button` element can't wrap across lines, as part of a sentence must.
 * @param {HTMLElement} link @param {SharedFigure} shared @param {HTMLElement} placeholder
 */
function makeButton(link, shared, placeholder) {
  const steps = link.title;
  const failure = h('span', { className: 'instruction-failure', role: 'status' });
  link.removeAttribute('title');
  Object.assign(link, { className: 'instruction', role: 'button', tabIndex: 0 });
  link.classList.toggle('short', `${link.textContent}`.length <= SHORT);
  link.after(failure);

  const perform = async () => {
    reachSectionOf(link);
    shared.showAt(link);
    const figure = await liveFigure(placeholder);
    if (figure) await performSteps(figure, steps);
    // The figure may have grown.
    shared.reveal();
  };

  link.addEventListener('click', () => {
    if (link.ariaBusy) return;
    link.ariaBusy = 'true';
    failure.textContent = '';
    queue = queue
      .then(perform)
      .catch(error => void (failure.textContent = ` (${error.message})`))
      .finally(() => (link.ariaBusy = null));
  });
  link.addEventListener('keydown', event => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    link.click();
  });
}
