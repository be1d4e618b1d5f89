/**
 * Keeps every link useful in a page that may have been sent on its own. A link to the glossary or
 * to a page that isn't there opens a short note instead.
 */
import { fill, h } from '../dom.js';
import { marked } from '../stage/questions.js';

/** The space around a note, in pixels. */
const GAP = 8;

export function enableLinks() {
  const note = document.body.appendChild(h('div', { className: 'note', role: 'status' }));
  addEventListener('keydown', ({ key }) => key === 'Escape' && fill(note));
  addEventListener('click', event => {
    const target = /** @type {Element} */ (event.target),
      link = target.closest('a');
    if (note.contains(target)) return;
    if (!link?.dataset.note) return fill(note);
    event.preventDefault();
    const needsInstall = link.dataset.note.includes('`splitbrain view '),
      install = h('a', { href: '#full-guide', onclick: () => fill(note) }, 'How to get splitbrain');
    fill(note, marked(link.dataset.note), needsInstall && [' ', install]);
    place(note, link.getBoundingClientRect());
  });
  // A page on disk can't read its neighbours, but it can load the picture that sits beside them.
  h('img', { src: 'game.png', onload: linkToOtherPages });
}

/** @type {(note: HTMLElement, link: DOMRect) => void} */
function place(note, { left, top, bottom }) {
  const { offsetWidth: width, offsetHeight: height } = note,
    fitsBelow = bottom + height + GAP < innerHeight;
  note.style.left = `${Math.min(left, document.documentElement.clientWidth - width - GAP)}px`;
  note.style.top = `${scrollY + (fitsBelow ? bottom + GAP : top - height - GAP)}px`;
}

function linkToOtherPages() {
  document.body.classList.remove('standalone');
  for (const link of document.querySelectorAll('a')) {
    if (!link.dataset.page) continue;
    link.href = link.dataset.page;
    delete link.dataset.note;
  }
}
