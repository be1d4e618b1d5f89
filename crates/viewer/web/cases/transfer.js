/** Writes and reads the files that the reader can take with them. */

const FORMAT = 'splitbrain-progress';
const VERSION = 1;
export const BYTES_MAX = 1 << 20;
const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;
const MS_PER_MINUTE = 60_000;

/** @typedef {{ attempts: Attempt[], lessons: Record<string, string> }} Progress */

/** @param {Progress} progress */
export function progressFile({ attempts, lessons }) {
  const answers = attempts.map(({ number, minute, isSolved }) => ({
    case: number,
    time: new Date(minute * MS_PER_MINUTE).toISOString(),
    solved: isSolved,
  }));
  return `${JSON.stringify({ format: FORMAT, version: VERSION, answers, lessons }, null, 1)}\n`;
}

/** Rejects the whole file if any answer is damaged. @type {(bytes: Uint8Array) => Progress} */
export function readProgress(bytes) {
  const file = parseJson(bytes);
  if (file?.format !== FORMAT) throw new Error('it is not a progress file from this guide');
  if (file.version > VERSION) throw new Error('it comes from a newer version of the guide');
  const { answers, lessons } = file;
  const hasLessons = lessons?.constructor === Object;
  if (file.version !== VERSION || !Array.isArray(answers) || !hasLessons) {
    throw new Error('a part of it is missing');
  }
  const attempts = answers.map((answer, index) => {
    const minute = Math.floor(Date.parse(answer?.time) / MS_PER_MINUTE);
    const isValid =
      Number.isSafeInteger(answer?.case) &&
      answer.case > 0 &&
      minute > 0 &&
      TIME.test(answer.time) &&
      typeof answer.solved === 'boolean';
    if (!isValid) throw new Error(`answer ${index + 1} is damaged`);
    return { number: answer.case, minute, isSolved: answer.solved };
  });
  return { attempts, lessons };
}

/** An editor may have saved the file as UTF-16. @param {Uint8Array} bytes */
function parseJson(bytes) {
  const isLittleEndian = bytes[0] === 0xff || bytes[1] === 0;
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  const encoding = isLittleEndian ? 'utf-16le' : isBigEndian ? 'utf-16be' : 'utf-8';
  try {
    return JSON.parse(new TextDecoder(encoding).decode(bytes));
  } catch {
    throw new Error('it is incomplete, or is not JSON');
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
