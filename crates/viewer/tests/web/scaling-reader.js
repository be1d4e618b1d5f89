/** Plays the scaling game with real clicks or taps. */
import { chosenIndex } from '../../web/scaling/tiers.js';
import { find, press } from './tour-reader.js';

export const GAME = find('.scaling');
export const part = selector => find(`.scaling ${selector}`);

export class Reader {
  constructor(page, model, catalog) {
    Object.assign(this, { page, model, catalog });
  }

  code() {
    return this.page.run(`${GAME}.dataset.code`);
  }

  text(selector) {
    return this.page.run(`${part(selector)}.innerText`);
  }

  shows(selector) {
    return this.page.run(`Boolean(${part(selector)}?.checkVisibility())`);
  }

  press(name, parent = '') {
    return press(this.page, part(parent), name);
  }

  async click(selector) {
    await this.page.click(...(await this.page.run(`(it => {
      it.scrollIntoView({ block: 'nearest' });
      const { x, y, width, height } = it.getBoundingClientRect();
      return [x + width / 2, y + height / 2];
    })(${part(selector)})`)));
  }

  async type(selector, text) {
    await this.click(selector);
    await this.page.run(`${part(selector)}.select()`);
    await this.page.send('Input.insertText', { text });
  }

  /** Before the first win, only a link leads to another level. */
  async openLevel(id) {
    if (await this.shows('.levels')) await this.click(`.levels [data-key=${id}]`);
    else await this.page.run(`location.hash = 'design=v1/${id}/'`);
    await this.reach(id);
  }

  reach(id) {
    return this.page.until(`${GAME}?.dataset.code.split('/')[1] === '${id}'`);
  }

  /** Clicks through the picture and its controls until the board has this design. */
  async build(level, design) {
    const goal = await this.model.describe(level, design);
    if (await this.page.run(`${GAME}.matches('.first-look')`)) {
      // The opening's result redraws the controls, which would swallow a click.
      await this.page.until(part('.lost'));
      await this.click('.board .tier');
    }

    for (let code; (code = await this.code()) !== goal.code;) {
      const board = await this.model.open(code);
      const distance = it => chosenIndex(it, goal.design) - chosenIndex(it, board.design);
      const control = this.catalog.controls.find(it => distance(it) && !board.disabled[it.id]);
      const { id, tier } = control, value = goal.design[id] ?? control.options[0].value;
      if (await this.page.run(`!${part(`fieldset[name=${id}]`)}`)) {
        await this.click(`.board [data-key=${tier === 'worker' ? 'queue' : tier}-0]`);
        await this.page.until(part(`fieldset[name=${id}]`));
        await this.page.frame();
        continue;
      }
      const step = `${distance(control) > 0 ? 'Increase' : 'Decrease'}-${id}`;
      await this.click(`[data-key="${step}"], [data-key="${id}-${value}"]`);
      await this.page.until(`${GAME}.dataset.code !== '${code}'`);
    }
  }

  async run() {
    await this.click('.run');
    await this.page.until(`${GAME}.dataset.step !== 'design'`);
    if (await this.isAsked()) await this.click('[data-key=predict-nothing]');
    return this.verdict();
  }

  isAsked() {
    return this.page.run(`${GAME}.dataset.step === 'predict'`);
  }

  /** Faces bad days until one is lost or none is left, and returns the last verdict. */
  async faceBadDays() {
    while (await this.page.run(`Boolean(${part('[data-key=bad-day]')})`)) {
      await this.click('[data-key=bad-day]');
      if (await this.isAsked()) await this.click('[data-key=predict-nothing]');
      await this.page.frame();
      await this.verdict();
    }
    return this.verdict();
  }

  /** Answers the question about next year's cores, and returns the verdict. */
  async plan(cores) {
    await this.type('.plan input', cores);
    await this.press('Check', '.plan');
    return this.verdict();
  }

  async verdict() {
    await this.page.until(`${GAME}?.matches('.has-report')`);
    return this.page.run(`${part('.spoken')}.textContent`);
  }
}
