/** The buttons that export and import all of the reader's progress. */
import { fill, h } from '../dom.js';
import { asset } from '../site/assets.js';
import { download } from '../stage/share.js';
import { announceStoreChange, store } from '../stage/storage.js';
import { BYTES_MAX, progressFile, readProgress, withKnownCases } from './file.js';
import { damagedDesigns, importRecords } from './import.js';
import { collectFromLessons } from './open.js';
import { allRecords } from './records.js';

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

  // Without the list of cases, a complete file is better than none.
  const records = allRecords();
  const entries = await asset('cases').then(cases => withKnownCases(records, cases), () => records);
  download(progressFile(entries), 'splitbrain-progress.json', 'application/json');
}

/** Returns what to tell the reader. @param {File} file */
async function importProgress(file) {
  try {
    if (file.size > BYTES_MAX) throw new Error('it is larger than the limit of 1 MiB');
    const entries = readProgress(new Uint8Array(await file.arrayBuffer()), await asset('cases'));

    const summary = importRecords(entries, await damagedDesigns(entries));
    announceStoreChange();
    return summary;
  } catch (error) {
    const cause = error instanceof Error ? error.message : error;
    return `Could not import ${file.name}, because ${cause}. Your progress is unchanged.`;
  }
}
