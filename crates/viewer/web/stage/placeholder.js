/** What the reader sees below a figure's static picture until the figure can play. */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { NoRust, buildProgress } from './builds.js';
import { readLesson } from './lesson.js';

export class Placeholder {
  #story = h('ol');
  #status = h('p', { role: 'status' });

  /** @param {HTMLElement} still @param {string} id */
  constructor(still, id) {
    const next = still.nextElementSibling;
    this.still = still;
    this.tasks = next?.textContent?.trim().startsWith('Break it.') ? next : null;
    this.element = h(
      'div',
      { className: 'offer' },
      this.#story,
      buildProgress(id),
      this.#status,
      this.tasks && h('details', null, h('summary', null, 'Tasks and their answers'), this.tasks),
    );
    still.after(this.element);
  }

  /** Tells the figure's story in words, for a reader who may have to wait. @param {Piece} piece */
  narrate(piece) {
    fill(this.#story, narration(piece).map(text => h('li', null, text)));
    // On a phone, the picture scrolls sideways instead of shrinking.
    Object.assign(this.still, { className: 'still', tabIndex: 0 });
  }

  /** @param {unknown} error @param {() => void} retry */
  fail(error, retry) {
    if (error instanceof NoRust) return fill(this.#status, error.message);
    const onclick = () => {
      fill(this.#status);
      retry();
    };
    fill(this.#status, refusal(error), ' ', h('button', { type: 'button', onclick }, 'Try again'));
  }

  /** Swaps in the live figure. @param {HTMLElement} figure @param {Lesson} lesson */
  replace(figure, { predict, tasks }) {
    // The live figure has its own prediction and tasks.
    if (predict) this.still.previousElementSibling?.remove();
    if (this.tasks && !tasks.length) this.element.after(this.tasks);
    this.still.replaceWith(figure);
    this.element.remove();
  }
}

/**
 * Reads the narration from a script without running it. It follows the title and the headers, and
 * unlike the steps it isn't indented.
 * @type {(piece: Piece) => string[]}
 */
export function narration({ source }) {
  const { script = '', scenario = script } = /** @type {Record<string, string>} */ (source);
  const lesson = [...script.matchAll(/^(names): (.*)/gm)].map(match => match.slice(1)),
    { words } = readLesson(/** @type {Header} */ ({ script: { lesson } }), []);
  // A demo's expected output follows a line of dashes.
  const [story] = scenario.split('\n---\n'),
    blocks = story.replace(/^[ #|].*/gm, '').trim().split(/\n{2,}/);
  return blocks.slice(2).map(text => words(text.replaceAll('\n', ' ')));
}
