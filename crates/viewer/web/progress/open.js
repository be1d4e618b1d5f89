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
 * that lesson can read it. This opens every lesson once, out of sight.
 */
export function collectFromLessons() {
  const isPending = store instanceof FrameStore && store.get(COLLECTION_KEY) === 'pending';
  if (isPending) collecting ??= collect();
  return collecting;
}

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

  // Every lesson ends with a case.
  const lessons = cases.map(item => item.lesson);
  const pages = new Set(['index.html', 'what-broke.html', ...lessons]);
  pages.delete(document.documentElement.dataset.tour ?? '');

  for (const page of pages) {
    const frame = await openFrame(tourRoot() + page + HAND_OVER);
    frame?.remove();
  }
  store.set(COLLECTION_KEY, 'done');
}
