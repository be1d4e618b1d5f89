/** Moves designs in and out of the game, as links, codes, pages and portfolio notes. */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { downloadPage, isLocal } from '../stage/share.js';
import { FRAGMENT, readShared, sharedText } from './links.js';
import { designNote } from './note.js';
import { PRIMARY, actions, button, help, openDialog } from './widgets.js';

/** @import { Game } from './game.js' */

/** @type {(error: unknown) => string} */
export const invalidLink = error =>
  `That design couldn’t be opened. Check that you copied all of it. ${refusal(error)}`;

/** @param {Game} game */
export function shareDialog({ board, day }) {
  const status = h('p', { role: 'status' }),
    code = sharedText(board, day),
    fragment = FRAGMENT + code;
  /** @type {(name: string, value: string) => HTMLElement} */
  const copyable = (name, value) => {
    const input = h('input', { value, readOnly: true, 'aria-label': `Design ${name}` });
    const copy = async () => {
      input.select();
      try {
        await navigator.clipboard.writeText(value);
        fill(status, `Copied the ${name}.`);
      } catch {
        fill(status, `The clipboard isn’t available. Copy the selected ${name} yourself.`);
      }
    };
    return h('div', { className: 'split' }, input, button(`Copy ${name}`, copy));
  };
  const save = () =>
    downloadPage(fragment, `my-${board.level}-design.html`).then(
      () => fill(status, 'Saved. Send the file!'),
      error => fill(status, refusal(error)),
    );
  openDialog('Share this design',
    day && h('p', null, `It will open on this bad day: ${day.title}.`),
    isLocal() && [
      h('p', null, 'Send the game as a single file that opens with your design.'),
      actions(button('Save as a page', save, PRIMARY)),
    ],
    help(isLocal() ? 'This link only works on your computer:' : 'This link runs your design:'),
    copyable('link', new URL(fragment, location.href).href),
    help('Anyone who has the game can paste this code into “Open a design”:'),
    copyable('code', code),
    status);
}

/** @param {Game} game */
export function importDialog(game) {
  const input = h('input', { required: true, autocomplete: 'off', spellcheck: false }),
    status = h('p', { className: 'error', role: 'alert' });
  /** @param {Event} event */
  const onsubmit = event => {
    event.preventDefault();
    game.openShared(readShared(input.value)).then(
      () => dialog.close(),
      error => fill(status, invalidLink(error)),
    );
  };
  const dialog = openDialog('Open a design', h('form', { onsubmit },
    h('label', null, 'Paste a link or a design code.', input),
    status,
    actions(h('button', PRIMARY, 'Open'))));
}

/** @param {Game} game */
export function portfolioDialog(game) {
  const { level, progress } = game;
  const assessment = game.model.assess(game.board.code).catch(() => null);
  const text = h('textarea', { rows: 8, value: progress.get(level, 'reasoning') }),
    status = h('p', { role: 'status' }),
    download = `${level.id}.md`;
  text.addEventListener('input', () => progress.set(level, 'reasoning', text.value));
  const save = async () => {
    fill(status, 'Running every bad day…');
    const result = await assessment;
    if (!result) return fill(status, 'The simulation failed, so nothing was saved.');
    const note = designNote(game, result, text.value);
    const href = URL.createObjectURL(new Blob([note], { type: 'text/markdown' }));
    h('a', { href, download }).click();
    fill(status, marked(`Saved. Move \`${download}\` to the \`designs/\` directory in your lab.`));
  };
  openDialog('Save to portfolio',
    h('p', null, 'The note lists your design, its measurements and its bad days. Explain it as in an interview:'),
    h('ul', null,
      h('li', null, 'What load did you estimate, and how?'),
      h('li', null, 'Which trade-offs did you make, and for which bad day?'),
      h('li', null, 'What breaks next if traffic grows tenfold?')),
    h('label', null, h('b', null, 'Your reasoning'), text),
    actions(button(`Download ${download}`, save, PRIMARY)),
    status);
}
