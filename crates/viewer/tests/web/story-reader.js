/** Plays the front page's story as a reader would: by touch, or with nothing but a keyboard. */
import { TOUR } from './tour-assets.js';
import { find } from './tour-reader.js';

export const STORY = find('.tickets');
/** Whatever a scene offers, once it has loaded. */
export const CONTROL = '.tickets :is(.cue, .work > *, .toy)';
const TABS_MAX = 40;

export class StoryReader {
  /** @param {'touch' | 'keyboard'} device */
  constructor(page, device) {
    this.page = page;
    this.device = device;
  }

  async open(fragment = '') {
    await this.page.open(new URL(`index.html${fragment}`, TOUR).href);
    await this.page.until(find(CONTROL));
  }

  scene() {
    return this.page.run(`${STORY}.dataset.scene`);
  }

  textsOf(selector) {
    const all = `[...${STORY}.querySelectorAll(${JSON.stringify(selector)})]`;
    return this.page.run(`${all}.map(it => it.innerText.replace(/\\s+/g, ' ').trim())`);
  }

  /** Uses the control with this text or title, or else the scene's own. It never scrolls. */
  async use(name) {
    const control = name
      ? `[...${STORY}.querySelectorAll('a, button')].find(it =>
          [it.textContent, it.title].includes(${JSON.stringify(name)}))`
      : find('.tickets :is(.cue, .work .primary)');
    await this.page.until(control);

    if (this.device === 'keyboard') {
      await this.#tabTo(control);
      return this.page.press('Enter');
    }
    const centre = `(box => [box.x + box.width / 2, box.y + box.height / 2])`;
    await this.page.click(
      ...(await this.page.run(`${centre}(${control}.getBoundingClientRect())`)),
    );
  }

  /** Types an answer, or taps its tokens, and waits for what comes of it. */
  async write(answer) {
    await this.use('Clear');
    if (this.device === 'keyboard') {
      await this.#tabTo(find('.tickets textarea'));
      await this.page.send('Input.insertText', { text: answer });
      await this.page.press('Enter');
    } else {
      for (const token of await this.#tokensOf(answer)) await this.use(token);
      await this.use();
    }
    await this.outcome();
  }

  async outcome() {
    await this.page.until(find('.tickets .outcome:is([data-tone=harm], [data-tone=result])'));
    return (await this.textsOf('.outcome'))[0];
  }

  async next() {
    const scene = await this.scene();
    await this.use('Next');
    await this.page.until(`${STORY}.dataset.scene !== '${scene}' && ${find(CONTROL)}`);
  }

  async #tokensOf(answer) {
    const offered = (await this.textsOf('.token')).sort(
      (left, right) => right.length - left.length,
    );
    const tokens = [];
    for (let rest = answer; rest; rest = rest.slice(tokens.at(-1).length).trimStart()) {
      tokens.push(offered.find(token => rest.startsWith(token)));
      if (!tokens.at(-1)) throw new Error(`no token fits “${rest}”`);
    }
    return tokens;
  }

  async #tabTo(control) {
    const SHIFT = 8;
    for (let count = 0; count < TABS_MAX; count++) {
      const position = await this.page.run(
        `document.activeElement.compareDocumentPosition(${control})`,
      );
      if (position === 0) return;

      const isEarlier = position & 2;
      await this.page.press('Tab', isEarlier ? SHIFT : 0);
    }
    throw new Error(`the keyboard can't reach ${control}`);
  }
}
