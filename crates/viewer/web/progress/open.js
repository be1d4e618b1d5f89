/** Opens the store that all pages share, and moves in what an earlier release has left. */
import { asset, tourRoot } from '../site/assets.js';
import { isStandalone } from '../site/save.js';
import { announceStoreChange, localStore, replaceStore, store } from '../stage/storage.js';
import { FrameStore } from './frame-store.js';
import { READY, openFrame } from './frames.js';
import { isOutdated, migrateEntry } from './migration.js';
import { addRecord } from './records.js';

/** Whether other pages may still have progress of their own: `pending` or `done`. */
const COLLECTION_KEY = 'collection';
/** The pages that have handed theirs over while it is pending. */
const COLLECTED_KEY = 'collected';
/** Every other page is a lesson, and ends with a case. */
const PAGES_WITHOUT_CASE = [
  'index.html', 'how-to-use.html', 'map.html', 'what-broke.html', 'cheat-sheet.html',
  'glossary.html', 'stage.html',
];
/** A page that is opened with this fragment only moves its progress into the store. */
const HAND_OVER = '#hand-over';

/** @type {Promise<void> | undefined} */
let collecting;

export const isOnlyHandingOver = () => location.hash === HAND_OVER && parent !== window;

export async function openStore() {
  // Chromium and WebKit give all files on disk the same local storage.
  const isIsolated = location.protocol === 'file:' && navigator.userAgent.includes('Firefox/');
  const needsFrame = isIsolated && !isStandalone();
  const shared = needsFrame ? await FrameStore.open(`${tourRoot()}assets/store.html`) : undefined;

  if (shared) await moveInto(shared);
  else migrateInPlace();

  // After Back, the browser may show the page as it was left.
  for (const type of ['storage', 'pageshow']) addEventListener(type, announceStoreChange);
  if (isOnlyHandingOver()) parent.postMessage(READY, '*');
}

/**
 * Earlier releases kept a Firefox reader's progress under each lesson's own address, where only
 * that lesson can read it. This opens every page once, out of sight.
 */
export function collectFromLessons() {
  const isPending = store instanceof FrameStore && store.get(COLLECTION_KEY) === 'pending';
  if (isPending) collecting ??= collect();
  return collecting;
}

/** Every page that can have progress of its own. @param {{ lesson: string }[]} cases */
export const allPages = cases =>
  new Set([...PAGES_WITHOUT_CASE, ...cases.map(item => item.lesson)]);

function migrateInPlace() {
  const outdated = localStore.keys('').filter(key => isOutdated(key, localStore.get(key)));
  addLocalEntries(outdated);
  removeLocalEntries(outdated);
}

/** @param {FrameStore} shared */
async function moveInto(shared) {
  replaceStore(shared);
  const keys = localStore.keys('');
  if (keys.length === 0) return;

  addLocalEntries(keys);
  if (!shared.get(COLLECTION_KEY)) shared.set(COLLECTION_KEY, 'pending');
  await shared.sync();
  removeLocalEntries(keys);
}

/** @param {string[]} keys */
function addLocalEntries(keys) {
  const entries = keys.flatMap(key => migrateEntry(key, localStore.get(key)));
  for (const [key, value] of entries) addRecord(key, value);
}

/** @param {string[]} keys */
function removeLocalEntries(keys) {
  if (!store.isSaving) return;
  for (const key of keys) localStore.set(key, '');
}

async function collect() {
  /** @type {Case[]} */
  const cases = await asset('cases').catch(() => []);
  if (cases.length === 0) return;

  const pages = allPages(cases);
  const collected = new Set(store.get(COLLECTED_KEY).split(' '));
  collected.add(document.documentElement.dataset.tour ?? '');

  // A page that doesn't respond in time is tried again on the next visit.
  for (const page of pages) {
    if (collected.has(page)) continue;

    const frame = await openFrame(tourRoot() + page + HAND_OVER);
    if (!frame) continue;

    frame.remove();
    collected.add(page);
    store.set(COLLECTED_KEY, [...collected].join(' '));
  }

  if ([...pages].every(page => collected.has(page))) store.set(COLLECTION_KEY, 'done');
}
