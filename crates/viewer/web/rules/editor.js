/** The blank in which a reader writes a rule, by typing or by tapping names and tokens. */
import { h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { append, removeLast, tokensOf } from './tokens.js';

export class Editor {
  /**
   * @param {RuleSpec} rule
   * @param {{ onChange: () => void, onSubmit: () => void }} events
   */
  constructor(rule, { onChange, onSubmit }) {
    this.rule = rule;
    this.onChange = onChange;

    this.field = h('textarea', {
      rows: 1,
      placeholder: `your rule: ${rule.gives}`,
      'aria-label': `Your rule: ${rule.blank}`,
      autocomplete: 'off',
      spellcheck: false,
      enterKeyHint: 'go',
      oninput: () => this.#changed(),
      onkeydown: (/** @type {KeyboardEvent} */ event) => {
        if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
        event.preventDefault();
        onSubmit();
      },
    });
    this.field.setAttribute('autocapitalize', 'none');
    this.field.setAttribute('autocorrect', 'off');

    // The styles size the field after a hidden copy of its text.
    this.sizer = h('span', { className: 'field' }, this.field);
    this.blank = h('div', { className: 'blank' }, this.sizer, ';');
  }

  get text() {
    return this.field.value;
  }

  set text(text) {
    this.field.value = text;
    this.sizer.dataset.text = text;
  }

  /** A reader who taps tokens can't see the caret, so theirs stays put. @param {number} position */
  moveCaret(position) {
    if (document.activeElement === this.field) this.field.setSelectionRange(position, position);
  }

  /** The names in scope, each with its type and its meaning. */
  names() {
    const offered = this.rule.inputs.filter(([, , meaning]) => meaning);
    const items = offered.map(([text, type, meaning]) =>
      h(
        'li',
        null,
        this.#key(text),
        h('span', null, h('code', { className: 'type' }, type), ' ', marked(meaning)),
      ),
    );
    return h('ul', { className: 'names', 'aria-label': 'Names that you can use' }, items);
  }

  /** Replaces a keyboard on a phone. */
  pad(tokens = tokensOf(this.rule)) {
    const known = [...tokens, ...this.rule.inputs.map(([text]) => text)];
    const hasSelection = () => this.field.selectionStart < this.field.selectionEnd;
    const erase = this.#button('⌫', before => (hasSelection() ? before : removeLast(before, known)));
    erase.ariaLabel = 'Delete the last token';

    const clear = h('button', { type: 'button', className: 'token', onclick: () => this.#clear() }, 'Clear');

    const keys = tokens.map(token => this.#key(token));
    return h('div', { className: 'pad', role: 'group', 'aria-label': 'Tokens' }, keys, erase, clear);
  }

  /** @param {string} token */
  #key(token) {
    return this.#button(token, before => append(before, token));
  }

  /** A button that edits the text before the caret. @type {(label: string, edit: (before: string) => string) => HTMLElement} */
  #button(label, edit) {
    let isMouse = false;

    const onclick = () => {
      const { selectionStart, selectionEnd } = this.field;
      const before = edit(this.text.slice(0, selectionStart));

      this.text = before + this.text.slice(selectionEnd);
      this.field.setSelectionRange(before.length, before.length);
      // After a tap, the focus would open the phone's keyboard over the tokens.
      if (isMouse) this.field.focus({ preventScroll: true });
      isMouse = false;
      this.#changed();
    };
    /** @param {PointerEvent} event */
    const onpointerdown = event => (isMouse = event.pointerType === 'mouse');

    return h('button', { type: 'button', className: 'token', onclick, onpointerdown }, label);
  }

  #clear() {
    this.text = '';
    this.#changed();
  }

  #changed() {
    this.sizer.dataset.text = this.text;
    this.onChange();
  }
}
