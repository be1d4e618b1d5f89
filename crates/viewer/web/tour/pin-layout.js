/**
 * Makes room for a figure wherever the text links to it. Each place is a slot: one beside the text
 * for a wide screen, and one below each linking paragraph for a narrow one. pins.css shows either
 * kind, and shared-figure.js moves the figure between them.
 */
import { h } from '../dom.js';

/** What holds paragraphs, figures and headings. */
const CONTAINERS = 'main, main > details, .pin-text';
/** These need the whole width, so a pin ends before them. */
const WIDE = `[data-figure], [data-rule], [data-case], .figure-slot:not(.repeat), .pin, .hero,
  details, summary`;
/** A pin only includes these on its way to another link. */
const CRAMPED = 'pre, .table-frame, .next-problem';
const HEADINGS = 'h2, h3';

/**
 * Returns the figure's slots, of which the first is its own place in the text.
 * @param {HTMLElement} figure @param {HTMLElement[]} links
 * @returns {HTMLElement[]}
 */
export function makeSlots(figure, links) {
  const home = figure.closest('.opening') ? openingSlot(figure) : slotAround(figure);
  const homeBlock = blockOf(home);
  const neighbours = [homeBlock.previousElementSibling, homeBlock.nextElementSibling];
  /** On a narrow screen, a lesson's ideas come between its opening and its text. */
  const isAdjacent = (/** @type {Element} */ link) =>
    homeBlock === home && neighbours.includes(blockOf(link));

  const distant = links.filter(link => !isAdjacent(link));
  // Beside a prediction, the paragraph after it would give away the answer.
  const hasPrediction = figure.querySelector('[data-figure] > blockquote');
  if (distant.length === 0 && hasPrediction) return [home];

  const linking = new Set(links.map(blockOf));
  const sides = spans(homeBlock, linking).flatMap(pin);
  const paragraphs = new Set(distant.map(link => link.closest('li') ?? blockOf(link)));
  return [home, ...sides, ...[...paragraphs].map(repeatBelow)];
}

/** @param {HTMLElement} figure */
function openingSlot(figure) {
  const opening = /** @type {HTMLElement} */ (figure.closest('.opening'));
  opening.classList.add('figure-slot');
  return opening;
}

/** @param {HTMLElement} figure */
function slotAround(figure) {
  const slot = h('div', { className: 'figure-slot' });
  figure.replaceWith(slot);
  slot.append(figure);
  return slot;
}

/** @param {Element} paragraph */
function repeatBelow(paragraph) {
  const slot = h('div', { className: 'figure-slot repeat' });
  if (paragraph.matches('li')) paragraph.append(slot);
  else paragraph.after(slot);
  return slot;
}

/** @param {Element} element @returns {Element} */
function blockOf(element) {
  const parent = element.parentElement;
  return !parent || parent.matches(CONTAINERS) ? element : blockOf(parent);
}

/**
 * The runs of blocks that the figure stands beside.
 * @param {Element} home @param {Set<Element>} linking
 */
function spans(home, linking) {
  /** @param {Element} block */
  const isOwn = block => block === home || linking.has(block);
  /** @param {Element} block */
  const interrupts = block => !isOwn(block) && block.matches(`${WIDE}, :has([data-shows])`);

  /** @type {Element[][]} */
  const runs = [];
  for (const container of new Set([...linking].map(block => block.parentElement))) {
    // A paragraph that links to two figures is already beside the first.
    if (!container || container.matches('.pin-text')) continue;

    runs.push([]);
    for (const block of container.children) {
      if (interrupts(block)) runs.push([]);
      else runs[runs.length - 1].push(block);
    }
  }
  return runs.filter(run => run.some(block => linking.has(block))).map(run => trim(run, isOwn));
}

/**
 * Keeps the sections from the first of the figure's own blocks to the last.
 * @param {Element[]} run @param {(block: Element) => boolean} isOwn
 */
function trim(run, isOwn) {
  let first = run.findIndex(isOwn);
  while (first > 0 && !run[first].matches(HEADINGS) && !run[first - 1].matches(CRAMPED)) first--;

  let end = run.findLastIndex(isOwn) + 1;
  while (end < run.length && !run[end].matches(`${HEADINGS}, ${CRAMPED}`)) end++;

  return run.slice(first, end);
}

/** Moves the blocks into a column, and returns the new slot beside it. @param {Element[]} blocks */
function pin([first, ...rest]) {
  const text = h('div', { className: 'pin-text' }, rest);
  // The first screen already has two columns, and the opening is its slot.
  if (first.matches('.hero')) {
    first.classList.add('pin');
    first.append(text);
    return [];
  }

  const side = h('div', { className: 'figure-slot side' });
  first.replaceWith(h('div', { className: 'pin' }, text, side));
  text.prepend(first);
  return [side];
}
