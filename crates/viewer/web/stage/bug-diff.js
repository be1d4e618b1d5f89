/** The lines of Rust that a planted bug changes, as they stand in its patch. */
import { h } from '../dom.js';
import { onlyWhen } from './controls.js';

const TAGS = /** @type {const} */ ({ '-': 'del', '+': 'ins', ' ': 'span' });

/**
 * A diff for each of the piece's bugs. It unfolds when its bug is turned on, and after that it's
 * the reader's to fold, so that turning the bug off doesn't move the page.
 * @type {(player: Player, isOffered: (bug: string) => boolean) => HTMLElement[]}
 */
export function bugDiffs(player, isOffered) {
  return player.piece.bugs.map(([bug, , { file, hunks }]) => {
    const box = h(
      'details',
      { className: 'diff' },
      h('summary', null, 'What the bug changes in ', h('code', null, file)),
      h('p', { className: 'quiet' }, 'It removes the lines with - and adds those with +.'),
      hunks.map(hunk),
    );

    let wasOn = false;
    player.listeners.push(() => {
      const isOn = player.bug === bug;
      if (isOn && !wasOn) box.open = true;
      wasOn = isOn;
    });

    return onlyWhen(player, box, () => isOffered(bug));
  });
}

/** A phone has no room for the indentation that all lines share. @param {DiffLine[]} lines */
function hunk(lines) {
  const indents = lines.map(([, text]) => text.search(/\S/)).filter(indent => indent >= 0);
  const shared = Math.min(...indents);

  return h('pre', null, lines.map(([sign, text]) => line(sign, text.slice(shared))));
}

/** @type {(sign: DiffLine[0], text: string) => HTMLElement} */
function line(sign, text) {
  const element = h(TAGS[sign], null, `${sign} ${text}`);

  // A long line wraps to the right of its own start, which leaves the signs' column clear.
  const indent = Math.max(0, text.search(/\S/));
  element.style.setProperty('--start', `${indent}ch`);
  return element;
}
