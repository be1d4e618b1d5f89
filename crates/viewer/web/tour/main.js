/** The entry point of the tour's pages, which `cargo xtask tour` bundles into each of them. */
import '../stage/figures.js';
import { enableLinks } from './links.js';
import { enablePlayground } from './playground.js';
import { keepPosition } from './position.js';

enableLinks();
enablePlayground();
keepPosition();
