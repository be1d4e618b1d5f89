/** The buttons that export and import the reader's progress, and export the flashcards. */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { asset } from '../site/assets.js';
import { download } from '../stage/share.js';
import { addLessonStates, lessonStates } from '../tour/progress.js';
import { addAttempts, currentMinute, savedAttempts } from './attempts.js';
import { DAY } from './review.js';
import { BYTES_MAX, ankiFile, progressFile, readProgress } from './transfer.js';

/** @param {() => void} onImport */
export function fileButtons(onImport) {
  const status = h('p', { role: 'status' });
  const exportProgress = () => {
    const text = progressFile({ attempts: savedAttempts(), lessons: lessonStates() });
    download(text, 'splitbrain-progress.json', 'application/json');
  };
  const exportCards = async () => {
    try {
      const cards = await asset('flashcards');
      download(ankiFile(cards), 'splitbrain-anki.txt', 'text/plain');
      fill(status, `Saved ${cards.length} cards. In Anki, choose File, then Import.`);
    } catch (error) {
      fill(status, refusal(error));
    }
  };
  const picker = h('input', { type: 'file', accept: '.json,application/json', hidden: true });
  picker.addEventListener('change', async () => {
    const [file] = picker.files ?? [];
    if (file) fill(status, await importProgress(file));
    // Otherwise, choosing the same file again would do nothing.
    picker.value = '';
    onImport();
  });
  return h(
    'div',
    { className: 'buttons' },
    h('button', { type: 'button', onclick: exportProgress }, 'Export progress'),
    h('button', { type: 'button', onclick: () => picker.click() }, 'Import progress'),
    h('button', { type: 'button', onclick: exportCards }, 'Export for Anki'),
    picker,
    status,
  );
}

/** Returns what to tell the reader. @param {File} file */
async function importProgress(file) {
  try {
    if (file.size > BYTES_MAX) throw new Error('it is larger than the limit of 1 MiB');
    const { attempts, lessons } = readProgress(new Uint8Array(await file.arrayBuffer()));
    const isFuture = attempts.some(({ minute }) => minute > currentMinute() + DAY);
    if (isFuture) throw new Error("it has an answer from the future. Check this computer's clock");
    const before = savedAttempts().length;
    addAttempts(attempts);
    addLessonStates(lessons);
    const added = savedAttempts().length - before;
    return `Added ${added} ${added === 1 ? 'answer' : 'answers'} to your progress, and updated the map.`;
  } catch (error) {
    const cause = error instanceof Error ? error.message : error;
    return `Could not import ${file.name}, because ${cause}. Your progress is unchanged.`;
  }
}
