/** Opens one widget in Chromium, straight from its sources, and uses it with real clicks or taps. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, beforeEach, describe } from 'node:test';
import { fileURLToPath } from 'node:url';
import { browser } from '../browser.js';
import { host } from '../host.js';
import { find, press } from '../tour-reader.js';
import { internalNames } from '../wording.js';

/** Where `cargo xtask web` installs the packages in package.json. */
export const PACKAGES = new URL('../../../../../target/web/node_modules/', import.meta.url);

export const MOUSE = { name: 'with a mouse', size: [1280, 800], isTouch: false, theme: 'light' };
export const TOUCH = { name: 'by touch', size: [390, 844], isTouch: true, theme: 'dark' };

/** An expression for an element inside the widget. */
export const part = (selector = '') => find(`.widget ${selector}`);

/** Runs in the page. Collects everything that the widget says about its goal and its results. */
function recordTexts() {
  window.widgetTexts = new Set();
  const record = () => {
    for (const element of document.querySelectorAll('.goal, .status, .ending')) {
      window.widgetTexts.add(element.textContent);
    }
  };
  new MutationObserver(record).observe(document.body, { childList: true, subtree: true });
}

export class Widget {
  async start({ size, isTouch, theme }) {
    this.server = await host(fileURLToPath(new URL('../../../', import.meta.url)));
    this.page = await browser();
    await this.page.size(...size);
    await this.page.touch(isTouch);
    await this.page.send('Emulation.setEmulatedMedia', { features: [
      { name: 'prefers-color-scheme', value: theme },
      { name: 'prefers-reduced-motion', value: 'reduce' },
    ] });
    return this;
  }

  async open(name, options) {
    await this.page.run('location.host && localStorage.clear()');
    await this.load(name, options);
  }

  /** Unlike `open`, this keeps the reader's progress. */
  async load(name, options = { autoplay: false }) {
    const { page, server: { address } } = this;
    await page.open(`${address}tests/web/widgets/page.html`, 'document.readyState === "complete"');
    await page.run(`(${recordTexts})()`);
    await page.run(`(async () => {
      for (const path of ['widgets.css', '${name}/style.css']) {
        const sheet = new CSSStyleSheet();
        sheet.replaceSync(await (await fetch('${address}web/widgets/' + path)).text());
        document.adoptedStyleSheets.push(sheet);
      }
      const { mountWidget } = await import('${address}web/widgets/load.js');
      ${find('main')}.append(await mountWidget('${name}', ${JSON.stringify(options)}));
    })()`);
    await page.frame();
  }

  async close() {
    await this.page?.close();
    this.server?.end();
  }

  /** Presses the button whose name starts with `name`. */
  press(name, parent) {
    return press(this.page, part(parent), name);
  }

  /** Clicks an element, at a fraction of its width. */
  async click(selector, fraction = 0.5) {
    await this.page.until(part(selector));
    await this.page.click(...(await this.page.run(`(it => {
      it.scrollIntoView({ block: 'nearest' });
      const { x, y, width, height } = it.getBoundingClientRect();
      return [x + width * ${fraction}, y + height / 2];
    })(${part(selector)})`)));
  }

  /** Tells the widget that the reader has reached this heading, as a lesson does. */
  async reach(anchor) {
    const event = `new CustomEvent('section', { detail: '${anchor}' })`;
    await this.page.run(`${part()}.dispatchEvent(${event})`);
    await this.page.until(`${part()}.ariaBusy !== 'true'`);
  }

  /** Performs an instruction's steps, as its button in a lesson does. */
  async instruct(steps) {
    await this.page.run(`import('${this.server.address}web/tour/steps.js')
      .then(({ performSteps }) => performSteps(${part()}, ${JSON.stringify(steps)}))`);
  }

  /** The names of the controls that the reader sees. */
  controls() {
    const selector = 'button, input, select, textarea, summary';
    return this.page.run(`[...${part()}.querySelectorAll('${selector}')]
      .filter(it => it.checkVisibility())
      .map(it => it.ariaLabel || it.title || (it.labels?.[0] ?? it).textContent)`);
  }

  /** Replaces the text of a field. */
  async type(selector, text) {
    await this.click(selector);
    await this.page.run(`${part(selector)}.select()`);
    await this.page.send('Input.insertText', { text });
  }

  text(selector) {
    return this.page.run(`${part(selector)}.textContent`);
  }

  /** Waits until an element contains this text. */
  shows(text, selector) {
    return this.page.until(`${part(selector)}?.textContent.includes(${JSON.stringify(text)})`);
  }

  /** Rejects an internal name in anything that the widget has said since it was loaded. */
  async checkWording() {
    const texts = await this.page.run('[...widgetTexts]');
    assert.ok(texts.length > 0);
    assert.deepEqual(internalNames(texts), []);
  }

  async checkAccessibility() {
    const { page } = this;
    await page.run(readFileSync(new URL('axe-core/axe.min.js', PACKAGES), 'utf8'));
    const { violations } = await page.run('axe.run(".widget", { resultTypes: ["violations"] })');
    assert.deepEqual(violations.map(({ id, nodes }) => `${id} ${nodes[0].target}`), []);
    assert.ok(await page.run(`${part()}.scrollWidth <= ${part()}.clientWidth`), 'it overflows');
  }
}

/** Defines the same tests for a mouse and for touch. Each test gets a freshly opened widget. */
export function onEachDevice(name, defineTests) {
  for (const device of [MOUSE, TOUCH]) describe(`${name} ${device.name}`, () => {
    const widget = new Widget();
    before(() => widget.start(device));
    beforeEach(() => widget.open(name));
    afterEach(async () => {
      assert.deepEqual(widget.page.problems.splice(0), []);
      await widget.checkWording();
    });
    after(() => widget.close());
    defineTests(widget);
  });
}
