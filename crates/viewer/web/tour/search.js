/** Loads the sections that the tour can search without a server. */
import { asset, tourRoot } from '../site/assets.js';

/** @import { Section } from '../text-search/entries.js' */

/** @returns {Promise<Section[]>} */
export async function sectionsInTour() {
  /** @type {Section[]} */
  const sections = await asset('search');
  return sections.map(section => ({ ...section, address: tourRoot() + section.address }));
}
