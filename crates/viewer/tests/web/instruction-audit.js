/**
 * Runs in a lesson's page, which gets this module's source: see tour-instructions.js. Each exported
 * function returns what is wrong, as sentences.
 */

const CONTROLS_MAX = 3;
/** A figure is near a plain sentence if this many pixels of its height are on screen. */
const VISIBLE_MIN = 150;
/** A figure is with a link if its whole picture, or this many pixels of it, are in sight. */
const PICTURE_MIN = 120;
/** How far a link at an edge of the screen is from that edge. */
const EDGE = 4;
const PAINT_FRAMES = 60;
/** Pressing an instruction brings this fraction of the figure, or of the screen, into view. */
const REVEALED_MIN = 0.8;

const CONTROLS = 'a[href], button, input, select, textarea, summary, [role=button]';
const PICTURE_PARTS = '.bubble:not(.flying), .screen :is(.mark, [name^=node], [name^=message])';
const FIGURES = '[data-figure], [data-rule], .stage, .chat, .widget, .scaling, .snapshot';
const PROSE = 'main :is(p, li, td):not(:has(p, li))';

const LEAD_IN = '^(?:(?:Now|Then|Next|First|Finally|So|Just),? )?';
/** Only a figure can be clicked or dragged. */
const GESTURE = new RegExp(
  `${LEAD_IN}(click|press|tap|drag|slide|toggle|rewind|try (it|these|this|them|to break))\\b`, 'i');
/** These verbs also give advice about real systems, so the sentence must name a control too. */
const CHANGE = new RegExp(
  `${LEAD_IN}(turn|switch|set|raise|lower|move|cut|crash|restart|choose|select|type|try)\\b`, 'i');
const POINTER = /\b(figure|chat|picture) (above|below)\b|\bin the figure\b/i;
/** Shorter names, such as "Play", are ordinary words. */
const NAME_LENGTH_MIN = 6;

const all = (selector, parent = document) => [...parent.querySelectorAll(selector)];
const nameOf = element => element.ariaLabel || (element.labels?.[0] ?? element).textContent;
const quoted = element => `“${nameOf(element).trim().slice(0, 40)}”`;

async function frames(count) {
  for (let frame = 0; frame < count; frame++) await new Promise(requestAnimationFrame);
}

async function until(isMet) {
  while (!isMet()) await frames(1);
}

/** For an element that is off the screen, this is its distance as a negative number. */
function pixelsOnScreen(element) {
  const { top, bottom } = element.getBoundingClientRect();
  return element.checkVisibility() ? Math.min(bottom, innerHeight) - Math.max(top, 0) : 0;
}

/** Scrolls an element or a range to a fraction of the screen's height, and loads what is there. */
async function scrollTo(target, fraction) {
  const isLoading = figure => !figure.matches('.not-loaded') && pixelsOnScreen(figure) > 0;
  const offset = () => target.getBoundingClientRect().top - fraction * innerHeight;

  // Figures change their heights as they load or gain controls.
  for (let attempt = 0; attempt < 3; attempt++) {
    scrollBy(0, offset());
    await frames(2);
    await until(() => !all('[data-figure]').some(isLoading));
    if (Math.abs(offset()) < 2) return;
  }
}

/** The controls that a reader sees. Servers and messages take clicks, but look like pictures. */
function visibleControls(figure) {
  const views = figure.querySelector('.stage')?.player?.film.lesson.views ?? [];
  const hasScissors = views.some(({ name, args }) => name === 'triangle' || args.includes('links'));
  const isPicture = control =>
    control.matches(PICTURE_PARTS) || (control.matches('[name^=link]') && !hasScissors);
  const isShown = control => control.checkVisibility({ visibilityProperty: true });
  return all(CONTROLS, figure).filter(control => isShown(control) && !isPicture(control));
}

export async function openingControls() {
  const opening = document.querySelector('.opening, [data-quiz]');
  await until(() => opening.querySelector('.unused, .not-loaded, .case'));
  await frames(2);
  // The test opens with its first case, and with whatever else it has on the first screen.
  const isLater = control =>
    control.closest('[data-quiz]') && !control.closest('.case') && pixelsOnScreen(control) <= 0;
  let most = visibleControls(opening).filter(control => !isLater(control));

  // A story plays by itself, so each of its paragraphs is part of the opening.
  const { player } = opening.querySelector('.stage') ?? {};
  for (const step of player?.narration.keys() ?? []) {
    player.reach(step);
    const controls = visibleControls(opening);
    if (controls.length > most.length) most = controls;
  }
  player?.preview();

  if (most.length <= CONTROLS_MAX) return [];
  return [`it opens with ${most.length} controls: ${most.map(quoted).join(', ')}`];
}

/** Everything that a figure shows. */
function lookOf(figure) {
  const values = all('input, select, textarea', figure).map(it => [it.value, it.checked]);
  const pictures = all('canvas', figure).map(canvas => canvas.toDataURL());
  const drawings = all('svg', figure).map(svg => svg.outerHTML);
  return JSON.stringify([figure.innerText, values, pictures, drawings]);
}

async function pressInstruction(link, carrier) {
  await until(() => !carrier.querySelector('[data-figure]:not(.not-loaded)'));
  const figure = carrier.firstElementChild;
  // An earlier animation, a skipped prediction and the controls that a click reveals are no effect.
  figure.click();
  figure.dispatchEvent(new Event('instruction'));
  figure.player?.settle();
  await frames(2);
  const before = lookOf(figure);

  link.click();
  await until(() => !link.ariaBusy);
  await frames(2);

  const failure = link.nextElementSibling.textContent || figure.player?.error;
  if (failure) return [`${quoted(link)} fails: ${failure.trim()}`];
  if (lookOf(figure) === before) return [`${quoted(link)} changes nothing`];

  const frame = figure.querySelector(':scope > .frame') ?? figure;
  const needed = REVEALED_MIN * Math.min(frame.offsetHeight, innerHeight);
  return pixelsOnScreen(frame) < needed ? [`${quoted(link)} acts out of sight`] : [];
}

function isBlank(canvas) {
  const sample = new OffscreenCanvas(32, 32).getContext('2d');
  sample.drawImage(canvas, 0, 0, 32, 32);
  return sample.getImageData(0, 0, 32, 32).data.every(value => value === 0);
}

/** Whether enough of a slot's picture is neither cropped, covered nor off the screen. */
function showsPicture(slot) {
  const snapshot = slot.querySelector(':scope > .snapshot:not([hidden])');
  const figure = (snapshot?.shadowRoot ?? slot).querySelector('.carrier > *');
  if (!figure?.checkVisibility() || all('canvas', figure).some(isBlank)) return false;

  const parts = [...(figure.querySelector(':scope > .frame') ?? figure).children];
  const boxes = parts.map(part => part.getBoundingClientRect());
  const [{ x, width, top, bottom }] = boxes.toSorted((one, other) => other.height - one.height);

  const STEP = 4;
  let pixels = 0;
  for (let y = Math.max(top, 0); y < Math.min(bottom, innerHeight); y += STEP) {
    if (slot.contains(document.elementFromPoint(x + width / 2, y))) pixels += STEP;
  }
  return pixels > 0 && pixels >= Math.min(PICTURE_MIN, bottom - top - STEP);
}

/** Whether a slot lies over the middle of each line of the link that is on screen. */
function isCovered(link, slots) {
  const points = [...link.getClientRects()].map(it => [it.x + it.width / 2, it.y + it.height / 2]);
  const hits = points.map(point => document.elementFromPoint(...point)).filter(Boolean);
  return hits.length > 0 && hits.every(hit => slots.some(slot => slot.contains(hit)));
}

/** A figure that has just loaded takes a moment to paint, and so does its snapshot. */
async function hasPicture(slots) {
  for (let frame = 0; frame < PAINT_FRAMES; frame++) {
    if (slots.some(showsPicture)) return true;
    await frames(1);
  }
  return false;
}

/** Moves a link across the screen, and returns the first thing that is wrong. */
async function followLink(link, slots) {
  const { height } = link.getBoundingClientRect();
  const lineHeight = link.getClientRects()[0].height;
  // At an edge, only the link's first or last line is on screen.
  const bottomEdge = (innerHeight - EDGE - lineHeight) / innerHeight;
  const topEdge = (EDGE + lineHeight - height) / innerHeight;
  const places = [
    ['the bottom edge', bottomEdge], ['three quarters', 0.75], ['the middle', 0.5],
    ['a quarter', 0.25], ['the top edge', topEdge],
  ];

  for (const [place, fraction] of places) {
    await scrollTo(link, fraction);
    // A docked figure comes on screen ahead of its paragraph, which then can't be seen yet.
    if (isCovered(link, slots)) {
      if (fraction !== bottomEdge) return `is covered by its figure at ${place}`;
    } else if (!(await hasPicture(slots))) {
      return `is on screen without its figure at ${place}`;
    }
  }

  await scrollTo(link, bottomEdge);
  link.focus({ focusVisible: true });
  await frames(2);
  if (link !== document.activeElement) return link.role === 'button' && 'cannot get the focus';
  if (pixelsOnScreen(link) <= 0 || isCovered(link, slots)) return 'has the focus out of sight';
  return (await hasPicture(slots)) ? undefined : 'has the focus without its figure';
}

export async function linksToFigures() {
  const wrong = [];
  for (const link of all('a[data-shows]')) {
    link.closest('details')?.setAttribute('open', '');
    const slots = all(`[data-slot-for="${link.dataset.shows}"]`);
    const carrier = slots.map(slot => slot.querySelector(':scope > .carrier')).find(Boolean);

    const problem = await followLink(link, slots);
    if (problem) wrong.push(`${quoted(link)} ${problem}`);
    else if (link.role === 'button') wrong.push(...(await pressInstruction(link, carrier)));
  }
  return wrong;
}

/** The names of the widgets' controls, in lower case and without their values. */
async function controlNames() {
  for (const widget of all('[data-figure^="widgets/"]')) {
    widget.closest('details')?.setAttribute('open', '');
    widget.scrollIntoView();
    await until(() => !widget.isConnected || widget.matches('.not-loaded'));
  }

  const controls = all('main :is(.widget, .opening) :is(button, label, option)');
  const names = controls.map(control => control.textContent.split(':')[0].trim().toLowerCase());
  return names.filter(name => name.length >= NAME_LENGTH_MIN);
}

/** A paragraph's sentences, each with its range and the links in it. */
function sentencesOf(paragraph) {
  const walker = document.createTreeWalker(paragraph, NodeFilter.SHOW_TEXT);
  const characters = [];
  while (walker.nextNode()) {
    const node = walker.currentNode;
    if (node.parentElement.closest('.figure-slot')) continue;
    for (let offset = 0; offset < node.length; offset++) characters.push({ node, offset });
  }

  const whole = characters.map(({ node, offset }) => node.data[offset]).join('');
  const segments = new Intl.Segmenter('en', { granularity: 'sentence' }).segment(whole);
  return [...segments].map(({ segment, index }) => {
    const [first, last] = [characters[index], characters[index + segment.length - 1]];
    const range = new Range();
    range.setStart(first.node, first.offset);
    range.setEnd(last.node, last.offset);
    const links = all('a', paragraph).filter(link => range.intersectsNode(link));
    return { text: segment.trim(), range, links };
  });
}

function needsFigure({ text, links }, names) {
  const leadsElsewhere = link => link.matches('[data-shows], [href]:not([data-note])');
  if (links.some(link => link.dataset.shows)) return false;
  if (POINTER.test(text)) return true;
  if (links.some(leadsElsewhere)) return false;

  const namesControl = names.some(name => text.toLowerCase().includes(name));
  return GESTURE.test(text) || (CHANGE.test(text) && namesControl);
}

export async function plainInstructions() {
  const names = await controlNames();
  const paragraphs = all(PROSE).filter(it => !it.closest(`${FIGURES}, [data-case], .case, .ahead`));
  const sentences = paragraphs.flatMap(sentencesOf).filter(it => needsFigure(it, names));

  const wrong = [];
  for (const { text, range } of sentences) {
    range.startContainer.parentElement.closest('details')?.setAttribute('open', '');
    await scrollTo(range, 0.5);
    const hasFigure = all(FIGURES).some(figure => pixelsOnScreen(figure) >= VISIBLE_MIN);
    if (!hasFigure) wrong.push(`no figure is near “${text}”`);
  }
  return wrong;
}

/** A control that arrives with a section would go unseen if that section didn't show its figure. */
export function sectionControls() {
  const headings = all('main :is(h2, h3)');
  const follows = (heading, link) =>
    heading.compareDocumentPosition(link) & Node.DOCUMENT_POSITION_FOLLOWING;
  const sectionOf = link => headings.findLast(heading => follows(heading, link))?.id;
  const showing = all('a[data-shows], .widget').map(sectionOf);

  const anchors = new Set(all('main [data-from]').map(control => control.dataset.from));
  const unseen = [...anchors].filter(anchor => !showing.includes(anchor));
  return unseen.map(anchor => `a control waits for #${anchor}, which doesn't show its figure`);
}
