/** The script of the manual's pages in `splitbrain view`. */
import { SearchBox, sectionsOnServer } from './search-box.js';

new SearchBox(sectionsOnServer);

// Beside the text, the table of contents scrolls by itself. It begins at the entry of this page.
const contents = /** @type {HTMLElement} */ (document.querySelector('nav'));
const here = /** @type {HTMLElement?} */ (contents.querySelector('[aria-current]'));
if (here) contents.scrollTop = here.offsetTop - contents.clientHeight / 2;

// Listings and tables may scroll sideways, and a keyboard must be able to do that, too.
for (const wide of document.querySelectorAll('main > pre, main > table')) {
  if (wide.scrollWidth > wide.clientWidth) wide.setAttribute('tabindex', '0');
}
document.documentElement.dataset.ready = 'true';
