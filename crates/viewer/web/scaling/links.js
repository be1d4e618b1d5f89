/** Writes and reads what the game shares: a design code, and the bad day to run it on, if any. */

export const FRAGMENT = '#design=';
const DAY = '&day=';

/** @typedef {{ code: string, day?: string }} Shared */

/** @type {(board: Scaling.Board, day: Scaling.BadDay | null) => string} */
export const sharedText = ({ codeForSharing }, day) =>
  (day ? codeForSharing + DAY + day.id : codeForSharing);

/** Reads a link or a pasted code. @type {(text: string) => Shared} */
export function readShared(text) {
  const tidied = (text.split(FRAGMENT).at(-1) ?? '')
    // Some chat programs escape the punctuation in a link.
    .replace(/%(26|2C|2F|3D)/gi, escaped => decodeURIComponent(escaped))
    .replace(/[`\s]/g, '')
    // The sentence around it may have left quotes, brackets or a full stop.
    .replace(/^[<(["'“‘]+|[>)\]"'”’.,;:!?]+$/g, '');

  const [code, day] = tidied.split(DAY);
  return { code, day };
}
