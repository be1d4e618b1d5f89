/** The buttons that export and import all of the reader's progress. */
import { fill, h } from '../dom.js';
import { asset } from '../site/assets.js';
import { download } from '../stage/share.js';
import { announceStoreChange, store } from '../stage/storage.js';
import { BYTES_MAX, progressFile, readProgress } from './file.js';
import { collectFromLessons } from './open.js';
import { addRecord, allRecords, isFromTheFuture, parseAttempts } from './records.js';

/** What an import reports, by the start of the key. */
const SUBJECTS = [
  ['lesson/', 'lessons'],
  ['sections/', 'lessons'],
  ['prediction/', 'predictions'],
  ['task/', 'tasks'],
  ['case', 'answers'],
  ['round/', 'rounds'],
  ['stars/', 'stars'],
  ['game/', 'Raft game'],
  ['coin/', 'coin game'],
  ['scaling/', 'designs'],
  ['language', 'choice of language'],
];

/** A row of buttons, with room for one more. @param {HTMLElement} [other] */
export function progressButtons(other) {
  const status = h('p', { role: 'status' });
  if (!store.isSaving) {
    const warning = h('b', null, "This browser isn't saving your progress,");
    fill(status, warning, ' so export it before you leave.');
  }

  const picker = h('input', { type: 'file', accept: '.json,application/json', hidden: true });
  picker.addEventListener('change', async () => {
    const [file] = picker.files ?? [];
    if (file) fill(status, await importProgress(file));
    // Otherwise, choosing the same file again would do nothing.
    picker.value = '';
  });

  const element = h('div', { className: 'buttons' },
    h('button', { type: 'button', onclick: exportProgress }, 'Export progress'),
    h('button', { type: 'button', onclick: () => picker.click() }, 'Import progress'),
    other, picker, status);
  return { element, status };
}

async function exportProgress() {
  await collectFromLessons();
  download(progressFile(allRecords()), 'splitbrain-progress.json', 'application/json');
}

/** Returns what to tell the reader. @param {File} file */
async function importProgress(file) {
  try {
    if (file.size > BYTES_MAX) throw new Error('it is larger than the limit of 1 MiB');
    const entries = readProgress(new Uint8Array(await file.arrayBuffer()), await asset('cases'));

    const changed = [];
    for (const [key, value] of entries) {
      if (addRecord(key, value)) changed.push(key);
    }
    announceStoreChange();

    return describeImport(changed) + clockWarning(entries.get('cases') ?? '');
  } catch (error) {
    const cause = error instanceof Error ? error.message : error;
    return `Could not import ${file.name}, because ${cause}. Your progress is unchanged.`;
  }
}

/** @param {string[]} changedKeys */
function describeImport(changedKeys) {
  const subjects = SUBJECTS.filter(([start]) => changedKeys.some(key => key.startsWith(start)));
  if (subjects.length === 0) return 'This file adds nothing to your progress.';

  const names = new Set(subjects.map(([, name]) => name));
  return `Imported your ${new Intl.ListFormat('en-GB').format(names)}.`;
}

/** @param {string} attempts */
function clockWarning(attempts) {
  if (!parseAttempts(attempts).some(isFromTheFuture)) return '';
  return " Some answers are from the future, and don't count yet. Check this computer's clock.";
}
