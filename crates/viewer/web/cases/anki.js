/** Exports the lessons' closing questions as flashcards. */
import { refusal } from '../api.js';
import { asset } from '../site/assets.js';
import { download } from '../stage/share.js';

/** Returns what to tell the reader. */
export async function exportCards() {
  try {
    const cards = await asset('flashcards');
    download(ankiFile(cards), 'splitbrain-anki.txt', 'text/plain');
    return `Saved ${cards.length} cards. In Anki, choose File, then Import.`;
  } catch (error) {
    return refusal(error);
  }
}

/** See "Text Files" in Anki's manual. @param {Flashcard[]} cards */
export function ankiFile(cards) {
  const headers = [
    'separator:Tab',
    'html:true',
    'notetype:Basic',
    'deck:splitbrain',
    'tags column:3',
  ];
  /** @param {string} html */
  const quoted = html => `"${html.replaceAll('"', '""')}"`;
  const notes = cards.map(card =>
    [quoted(card.question), quoted(card.answer), card.lesson].join('\t'),
  );
  return `${[...headers.map(header => `#${header}`), ...notes].join('\n')}\n`;
}
