/** Prepares the sections of the guide and the manual for the search. */
import { stemsOf } from './words.js';

/**
 * @typedef {object} Section As xtask/src/tour/search.rs and crates/viewer/src/search.rs write it.
 * @property {string} address
 * @property {string} book
 * @property {string} page
 * @property {string | null} heading The beginning of a page has none.
 * @property {string} text
 * @property {string[][]} terms The glossary terms that it introduces, each with its other names.
 *
 * @typedef {object} Entry A section, with its texts as stems.
 * @property {Section} section
 * @property {string[]} page
 * @property {string[][]} titles Its heading, or else the title and the file name of its page.
 * @property {string[][]} terms
 * @property {string[]} text
 * @property {number} weight Below 1 for the kinds of section that rarely explain anything.
 */

/** A heading that this many pages have, such as "Exercise", belongs to no topic. */
const ROUTINE_HEADING_PAGES = 5;
const ROUTINE_WEIGHT = 0.5;
/** A definition belongs after the lesson that explains the term. */
const GLOSSARY_WEIGHT = 0.6;
const BIBLIOGRAPHY_WEIGHT = 0.001;

/** @param {Section[]} sections @returns {Entry[]} */
export function entriesOf(sections) {
  /** @type {Map<string | null, number>} */
  const uses = new Map();
  for (const { heading } of sections) uses.set(heading, (uses.get(heading) ?? 0) + 1);

  return sections.map(section => ({
    section,
    page: stemsOf(section.page),
    titles: titlesOf(section).map(stemsOf),
    terms: section.terms.map(([term]) => stemsOf(term)),
    text: stemsOf(section.text),
    weight: weightOf(section, uses.get(section.heading) ?? 0),
  }));
}

/** @param {Section} section */
export const isDefinition = section => section.page === 'Glossary';

/** @param {Section} section */
function titlesOf({ address, page, heading }) {
  if (heading) return [heading];

  const fileName = address.slice(address.lastIndexOf('/') + 1).replace('.html', '');
  return [page, fileName];
}

/** @param {Section} section @param {number} headingUses */
function weightOf(section, headingUses) {
  const { heading } = section;
  if (heading === 'Sources') return BIBLIOGRAPHY_WEIGHT;
  if (isDefinition(section)) return GLOSSARY_WEIGHT;
  return heading && headingUses >= ROUTINE_HEADING_PAGES ? ROUTINE_WEIGHT : 1;
}
