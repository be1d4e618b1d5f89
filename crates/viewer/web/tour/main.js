/** The entry point of the tour's pages, which `cargo xtask tour` bundles as assets/guide.js. */
import { refusal } from '../api.js';
import { enableCases } from '../cases/mount.js';
import { fill, h } from '../dom.js';
import { collectFromLessons, isOnlyHandingOver, openStore } from '../progress/open.js';
import { SearchBox, sectionsOnServer } from '../search-box.js';
import { download, embeddedFragment } from '../stage/share.js';
import { enableStory } from '../tickets/story.js';
import { guardAgainstDoubleTaps } from './double-taps.js';
import { enableFigures, enableRules } from './figures.js';
import { enableInstructions } from './instructions.js';
import { host } from '../site/host.js';
import { addLanguageTabs } from './languages.js';
import { enableLinks } from './links.js';
import { enablePlayground } from './playground.js';
import { keepPosition, revealTarget } from './position.js';
import { enableMap } from './progress.js';
import { trackReading } from './reading.js';
import { isStandalone, rememberOriginal, standalonePage } from '../site/save.js';
import { sectionsInTour } from './search.js';
import { enableSections } from './sections.js';

const FILE = document.documentElement.dataset.tour ?? '';

rememberOriginal();
void start();

async function start() {
  await openStore();
  if (isOnlyHandingOver()) return;

  guardAgainstDoubleTaps();
  if (FILE === 'stage.html') startPlayground();
  else startLesson();
}

function startPlayground() {
  if (!location.hash) history.replaceState(null, '', embeddedFragment() || '#');
  enableLinks();
  void import('../stage/page.js');
}

function startLesson() {
  enableLinks();
  if (!isStandalone()) new SearchBox(host() === 'view' ? sectionsOnServer : sectionsInTour);
  enableSections();
  enableFigures();
  enableInstructions();
  enableStory();
  revealTarget();
  enableRules();
  void enableCases();
  enablePlayground();
  addLanguageTabs();
  enableButtons();
  trackReading();
  enableMap();
  keepPosition();
  // These two pages show the progress from all others.
  if (document.querySelector('.map, [data-quiz]')) void collectFromLessons();
  document.documentElement.dataset.ready = 'true';
}

function enableButtons() {
  const status = h('span', { role: 'status' });
  const save = () =>
    standalonePage().then(
      page => {
        download(page, `splitbrain-${FILE}`);
        fill(status, 'Saved. The file works offline, so you can send it as an attachment.');
      },
      error => fill(status, refusal(error)),
    );
  const saveButton = h('button', { type: 'button', onclick: save }, 'Save this page as one file');
  document.querySelector('.save')?.append(saveButton, ' ', status);
  const printing = { type: 'button', className: 'print', onclick: () => print() };
  document.querySelector('.cheat-sheet')?.before(h('button', printing, 'Print'));
}
