/** A list with one selected row. It only draws the rows in sight, so its length doesn't matter. */

import { fill, h } from '../dom.js';

/** @import { Item, Select } from './types.js' */

/** The height of `.item` in waterfall.css. */
const ROW_PX = 26;
const SPARE_ROWS = 20;

export class List {
  /** @type {Item[]} */
  items = [];
  /** @type {Item | null} */
  selected = null;
  #index = -1;
  #rows = h('div', { className: 'rows' });
  #space = h('div', { className: 'space' }, this.#rows);
  /** Rows are reused, so that scrolling can't replace one in the middle of a click. */
  #drawn = /** @type {Map<Item, HTMLElement>} */ (new Map());
  #row;
  #select;

  /**
   * @param {string} label
   * @param {(item: Item) => HTMLElement} row
   * @param {Select} select
   */
  constructor(label, row, select) {
    this.#row = row;
    this.#select = select;
    this.element = h('div', {
      className: 'list', role: 'tree', tabIndex: 0, 'aria-label': label,
      onscroll: () => this.#draw(),
      onkeydown: (/** @type {KeyboardEvent} */ event) => this.#onKey(event),
    }, this.#space);
    new ResizeObserver(() => this.#draw()).observe(this.element);
  }

  /** @param {Item[]} items */
  show(items) {
    this.items = items;
    this.#index = this.selected ? items.indexOf(this.selected) : -1;
    this.#space.style.height = `${items.length * ROW_PX}px`;
    this.#drawn.clear();
    fill(this.#rows);
    this.#draw();
  }

  /** Highlights an item and scrolls to it. Returns whether it is listed. @param {Item} item */
  reveal(item) {
    [this.selected, this.#index] = [item, this.items.indexOf(item)];
    const { scrollTop, clientHeight } = this.element, top = this.#index * ROW_PX;
    const nearest = Math.max(Math.min(scrollTop, top), top + ROW_PX - clientHeight);
    const isFar = Math.abs(nearest - scrollTop) > ROW_PX;
    if (top >= 0) this.element.scrollTop = isFar ? top - clientHeight / 2 : nearest;
    this.#draw();
    return top >= 0;
  }

  #draw() {
    const { scrollTop, clientHeight } = this.element;
    const first = Math.max(0, Math.floor(scrollTop / ROW_PX) - SPARE_ROWS);
    const items = this.items.slice(first, (scrollTop + clientHeight) / ROW_PX + SPARE_ROWS);
    const rows = items.map(it => this.#drawn.get(it) ?? this.#newRow(it));
    this.#drawn = new Map(items.map((it, index) => [it, rows[index]]));
    this.element.removeAttribute('aria-activedescendant');
    rows.forEach((row, index) => {
      const isSelected = first + index === this.#index;
      [row.id, row.ariaSelected] = [`row-${first + index}`, String(isSelected)];
      if (isSelected) this.element.setAttribute('aria-activedescendant', row.id);
    });
    this.#rows.style.top = `${first * ROW_PX}px`;
    const { firstChild, lastChild } = this.#rows;
    if (rows[0] !== firstChild || rows.at(-1) !== lastChild) fill(this.#rows, rows);
  }

  /** @param {Item} item */
  #newRow(item) {
    const row = this.#row(item);
    row.role = 'treeitem';
    row.classList.add('item', `is-${item.kind}`);
    row.addEventListener('click', () => this.#select(item));
    return row;
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const page = Math.floor(this.element.clientHeight / ROW_PX);
    const distance = {
      ArrowUp: -1, ArrowDown: 1, PageUp: -page, PageDown: page, Home: -Infinity, End: Infinity,
    }[event.key];
    if (!distance || event.ctrlKey || event.altKey || this.items.length === 0) return;
    event.preventDefault();
    this.#select(this.items[Math.max(0, Math.min(this.#index + distance, this.items.length - 1))]);
  }
}
