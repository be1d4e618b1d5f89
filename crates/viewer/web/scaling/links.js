/** Writes and reads what the game shares: a design code, and the bad day to run it on, if any. */

export const FRAGMENT = '#design=';
const DAY = '&day=';
const CODE_START = /v\d+\//i;

/** @typedef {{ code: string, day?: string }} Shared */

/** @type {(board: Scaling.Board, day: Scaling.BadDay | null) => string} */
export const sharedText = ({ codeForSharing }, day) =>
  (day ? codeForSharing + DAY + day.id : codeForSharing);

/** Reads a link or a pasted code. @type {(text: string) => Shared} */
export function readShared(text) {
  const unescaped = (text.split(FRAGMENT).at(-1) ?? '')
    // Some chat programs escape the punctuation in a link.
    .replace(/%(26|2C|2F|3D)/gi, escaped => decodeURIComponent(escaped))
    .replaceAll('`', '');

  // The sentence around it may have left quotes, brackets or a full stop.
  const tidied = withoutOtherWords(unescaped).replace(/[>)\]"'”’.,;:!?]+$/, '');

  const [code, day] = tidied.split(DAY);
  return { code, day };
}

/** A code may have been wrapped, so a space doesn't always end it. @param {string} text */
function withoutOtherWords(text) {
  const start = Math.max(0, text.search(CODE_START));
  const [first, ...rest] = text.slice(start).trim().split(/\s+/);

  let code = first;
  for (const word of rest) {
    const continuesCode = word.includes('=') || /[=-]$/.test(code);
    if (!continuesCode) break;
    code += word;
  }
  return code;
}
