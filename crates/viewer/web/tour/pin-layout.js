/**
 * Makes room for a figure wherever the text links to it. Each place is a slot: one beside the text
 * for a wide screen, and one below each linking paragraph for a narrow one. pins.css shows either
 * kind, and shared-figure.js moves the figure between them.
 *
 * A link comes on screen before the slot below it. That slot therefore shares a dock with its
 * paragraph, in which it waits at the bottom of the screen while the paragraph slides out.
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
/** A pin reaches this far above its first link, so that the picture comes on screen first. */
const LEAD_PX = 160;
/** It reaches further below its last link, because a figure's controls leave the screen last. */
const TAIL_PX = 320;

/**
 * Returns the figure's slots, of which the first is its own place in the text.
 * @param {HTMLElement} figure @param {HTMLElement[]} links
 * @returns {HTMLElement[]}
 */
export function makeSlots(figure, links) {
  const home = figure.closest('.opening') ? openingSlot(figure) : slotAround(figure);
  const homeBlock = blockOf(home);
  const linking = new Set(links.map(blockOf));

  // Right beside a prediction, the paragraph after it would give away the answer.
  const hasPrediction = figure.querySelector('[data-figure] > blockquote');
  const next = homeBlock.nextElementSibling;
  if (hasPrediction && next && linking.has(next)) next.classList.add('after-prediction');

  const slots = new Set([home, ...spans(homeBlock, linking).flatMap(pin)]);
  for (const paragraph of new Set(links.map(link => link.closest('li') ?? blockOf(link)))) {
    slots.add(slotBelow(paragraph, slots));
  }
  return [...slots];
}

/** Pads each pin's text, so that the figure is beside a link at either edge of the screen. */
export function padPins() {
  for (const text of document.querySelectorAll('div')) {
    if (!text.matches('.pin-text')) continue;

    const links = [...text.querySelectorAll('a[data-shows]')];
    const lines = links.flatMap(link => [...link.getClientRects()]);
    if (lines.length === 0) continue;

    const { top, bottom } = text.getBoundingClientRect();
    const { paddingTop, paddingBottom } = getComputedStyle(text);
    const above = lines[0].bottom - top - parseFloat(paddingTop);
    const below = bottom - parseFloat(paddingBottom) - lines[lines.length - 1].top;
    text.style.setProperty('--lead', `${Math.max(0, LEAD_PX - above)}px`);
    text.style.setProperty('--tail', `${Math.max(0, TAIL_PX - below)}px`);
  }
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

/** @param {Element} paragraph @param {Set<HTMLElement>} slots The figure's slots so far. */
function slotBelow(paragraph, slots) {
  const { previousElementSibling: previous, nextElementSibling: next } = paragraph;
  const home = [...slots].find(slot => slot === next);
  const above = [...slots].find(slot => slot === previous || slot === previous?.lastChild);
  const repeat = h('div', { className: 'figure-slot repeat' });

  if (paragraph.matches('li')) {
    paragraph.append(repeat);
    paragraph.classList.toggle('dock', !above);
    return repeat;
  }
  // The figure right above is still on screen when the link arrives, so it needs no dock.
  if (above && paragraph.matches('.after-prediction')) {
    paragraph.after(repeat);
    return repeat;
  }

  // Any other figure moves below the paragraph, or it would be on screen twice.
  if (above && home) {
    above.replaceWith(home);
    slots.delete(above);
  }
  const slot = home ?? above ?? repeat;
  if (slot.parentElement?.matches('.dock')) {
    slot.before(paragraph);
  } else {
    const dock = h('div', { className: 'dock' });
    paragraph.replaceWith(dock);
    dock.append(paragraph, slot);
  }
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
