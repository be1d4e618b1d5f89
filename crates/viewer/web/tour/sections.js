/**
 * Gives a figure its controls when the reader needs them. An element with `data-from="ANCHOR"` is
 * hidden until the reader reaches that heading. One with `data-later` is hidden in an opening until
 * the reader has used the figure.
 */

/** A heading is reached once it is above this fraction of the screen's height. */
const READING_LINE = 0.55;

/** A rule also covers the controls that a figure draws later. @type {CSSStyleSheet[]} */
export const sectionStyles = [];

/** The anchors of the headings that the reader has reached, in order. @type {string[]} */
const reached = [];
/** @type {HTMLElement[]} */
const followers = [];

const headings = () => [...document.querySelectorAll('main :is(h2, h3)')];

export function enableSections() {
  sectionStyles.push(new CSSStyleSheet());
  document.adoptedStyleSheets = sectionStyles;
  hideUnreached();

  /** @param {Element} heading */
  const isPassed = heading =>
    heading.checkVisibility() && heading.getBoundingClientRect().top < READING_LINE * innerHeight;
  const update = () => {
    const index = headings().findLastIndex(isPassed);
    if (index >= reached.length) holdInPlace(headings()[index]);
    reach(index);
  };
  addEventListener('scroll', update);
  // A link may lead straight to a later section.
  if (scrollY > 0) requestAnimationFrame(update);
}

/**
 * New controls make the figure above a heading taller. The browser holds the top of the screen
 * still, where that figure is, so the text would jump.
 * @param {Element} heading
 */
function holdInPlace(heading) {
  const topOf = () => heading.getBoundingClientRect().top;
  const top = topOf();
  if (top < 0) return;

  requestAnimationFrame(() => {
    // Even a scroll by nothing would stop one that is under way.
    if (topOf() !== top) scrollBy(0, topOf() - top);
  });
}

/** Reaches the section that contains this element. @param {Element} element */
export function reachSectionOf(element) {
  const precedes = (/** @type {Element} */ heading) =>
    heading.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING;
  reach(headings().findLastIndex(precedes));
}

/** Sends a `section` event for each heading that is reached. @param {HTMLElement} figure */
export function followSections(figure) {
  followers.push(figure);
  for (const anchor of reached) announce(figure, anchor);
}

/** @param {HTMLElement} figure */
export function holdBackControls(figure) {
  figure.classList.add('unused');
  for (const type of ['click', 'change']) {
    figure.addEventListener(type, () => figure.classList.remove('unused'));
  }
}

/** What was revealed stays, because it may hold a setting. @param {number} index */
function reach(index) {
  if (index < reached.length) return;

  const anchors = headings().slice(reached.length, index + 1).map(heading => heading.id);
  reached.push(...anchors);
  hideUnreached();
  for (const anchor of anchors) {
    for (const figure of followers) announce(figure, anchor);
  }
}

/** @param {HTMLElement} figure @param {string} anchor */
function announce(figure, anchor) {
  figure.dispatchEvent(new CustomEvent('section', { detail: anchor }));
}

function hideUnreached() {
  const exceptions = reached.map(anchor => `:not([data-from="${anchor}"])`).join('');
  sectionStyles[0].replaceSync(`[data-from]${exceptions} { display: none !important; }`);
}
