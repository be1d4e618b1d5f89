/**
 * Drives a headless Chromium over a pipe: no port is opened, and no other package is needed.
 *
 * PROBLEM  `Runtime.evaluate` belongs to one document. If the page navigates before the answer is
 *          there, the question fails. Whether it does depends on the speed of the machine.
 * IDEA     No wait is a question. A wait is a script that the browser runs in this document and in
 *          each later one, and that reports with an event when its condition holds.
 * RULES    1. Whatever leads to another document stands in `open` or `follow`. They return when the
 *             new document has settled, so `run` asks only a document that stays.
 *          2. Nothing is tried twice, and no time is asserted. The limits only end a failed test.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const FLAGS = [
  '--headless', '--disable-gpu', '--disable-quic', '--no-first-run', '--hide-scrollbars',
  '--disable-background-networking', '--disable-component-update', '--disable-sync',
  '--disable-extensions', '--no-startup-window', '--remote-debugging-pipe',
  // No such name exists outside this browser.
  '--host-resolver-rules=MAP other-site.invalid 127.0.0.1',
  // Without these, the browser drops keys, delays frames or warns, depending on the time.
  '--allow-pre-commit-input', '--disable-hang-monitor', '--disable-ipc-flooding-protection',
  '--disable-renderer-backgrounding', '--disable-backgrounding-occluded-windows',
  '--disable-smooth-scrolling', '--force-effective-connection-type=4G',
  // The last two are parts of the address bar, which would each cost a process.
  '--disable-features=PaintHolding,BackForwardCache,WebUIOmniboxPopup,WebUIOmniboxAimPopup',
];

/** A wait fails after so many seconds in which the page expects nothing from a server. */
const IDLE_MAX_S = 120;
/** The same for all seconds. A server may have to compile a node before it answers. */
const WAIT_MAX_S = 1800;

/** The function by which a wait reports from the page. */
const REPORT = 'reportToTest';
/** Our pages say when they have shown their content. */
const READY = 'document.documentElement.dataset.ready === "true"';

/** Starts the browser, with one empty page. A `profile` directory outlasts it, for a restart. */
export async function browser({ profile } = {}) {
  const chromium = new Chromium(profile);
  try {
    const { targetId } = await chromium.send('Target.createTarget', { url: 'about:blank' });
    const { sessionId } = await chromium.send('Target.attachToTarget', { targetId, flatten: true });
    const page = new Page(chromium, sessionId);
    for (const domain of ['Page', 'Runtime', 'Log', 'Network']) await page.send(`${domain}.enable`);
    await page.send('Runtime.addBinding', { name: REPORT });
    await page.send('Emulation.setFocusEmulationEnabled', { enabled: true });
    return page;
  } catch (why) {
    await chromium.close();
    throw why;
  }
}

/** The process of the browser, and the pipe to it. */
class Chromium {
  /** Each gets every event. @type {((event: { method: string, params: any }) => void)[]} */
  listeners = [];
  /** Why the browser takes no more commands. @type {Error | undefined} */
  failure;
  #folder = mkdtempSync(join(tmpdir(), 'splitbrain-web-'));
  #calls = new Map();
  #number = 0;
  #child;
  #ended;

  constructor(profile = this.#folder) {
    // Chromium does not start as root with its sandbox.
    const flags = process.getuid?.() === 0 ? [...FLAGS, '--no-sandbox'] : FLAGS;
    const child = this.#child = spawn('chromium', [...flags, `--user-data-dir=${profile}`],
      { stdio: ['ignore', 'ignore', 'pipe', 'pipe', 'pipe'] });
    process.on('exit', () => child.kill());
    let said = '', text = '';
    child.stderr.on('data', part => { said = (said + part).slice(-2000); });
    child.on('error', why => this.#fail(`install the package chromium: ${why.message}`));
    child.on('exit', (code, signal) => this.#fail(`Chromium ended: ${signal ?? code}\n${said}`));
    // All its processes have the same standard error. When that is closed, none writes files.
    this.#ended = new Promise(resolve => child.on('close', resolve));
    // A pipe breaks when the browser ends, and that is reported above.
    for (const pipe of child.stdio.slice(3)) pipe.on('error', () => {});
    child.stdio[4].setEncoding('utf8').on('data', part => {
      const messages = part.split('\0');
      messages[0] = text + messages[0];
      text = messages.pop();
      for (const message of messages) this.#receive(JSON.parse(message));
    });
  }

  /** @type {(method: string, params?: object, sessionId?: string) => Promise<any>} */
  send(method, params = {}, sessionId = undefined) {
    if (this.failure) return Promise.reject(this.failure);
    return new Promise((resolve, reject) => {
      const id = ++this.#number;
      this.#calls.set(id, { method, resolve, reject });
      this.#child.stdio[3].write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    });
  }

  async close() {
    // The browser may end before it answers.
    this.send('Browser.close').catch(() => {});
    await this.#ended;
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #receive(message) {
    if (!message.id) for (const listener of [...this.listeners]) listener(message);
    if (message.method === 'Inspector.targetCrashed') {
      this.#fail('the page has crashed');
      this.#child.kill();
    }
    const call = this.#calls.get(message.id);
    this.#calls.delete(message.id);
    if (message.error) call?.reject(new Error(`${call.method}: ${message.error.message}`));
    else call?.resolve(message.result);
  }

  #fail(why) {
    this.failure ??= new Error(why);
    for (const { reject } of this.#calls.values()) reject(this.failure);
    this.#calls.clear();
  }
}

/** Clicks claim to be this far apart, so that a page doesn't take two for a double click. */
const CLICK_PAUSE_S = 1;
const DOUBLE_CLICK_S = 0.1;

/** The codes of the keys that are no letters. */
const CODES = {
  ArrowLeft: 37, ArrowUp: 38, ArrowRight: 39, ArrowDown: 40, Enter: 13, Escape: 27, Tab: 9,
};

class Page {
  /** What went wrong in the page: errors, warnings, broken rules. @type {string[]} */
  problems = [];
  /** The address of each request. @type {string[]} */
  requests = [];
  /** The requests of the document's scripts that have not ended. */
  #fetches = new Set();
  #waits = 0;
  #isTouch = false;
  /** How many seconds the times of the pointer's events are ahead of the clock. */
  #headStart = 0;
  #pressedAt = 0;
  #chromium;

  /** @param {Chromium} chromium @param {string} sessionId */
  constructor(chromium, sessionId) {
    this.#chromium = chromium;
    this.send = (method, params) => chromium.send(method, params, sessionId);
    this.close = () => chromium.close();
    chromium.listeners.push(event => this.#note(event));
  }

  /**
   * Opens an address as a new document. A page that does not say when it is ready needs a
   * `condition`.
   * @type {(url: string, condition?: string) => Promise<void>}
   */
  async open(url, condition = READY) {
    // If only the fragment differs, the browser keeps the document.
    if (url.includes('#')) await this.leave();
    await this.follow(async () => {
      const { errorText } = await this.send('Page.navigate', { url });
      // An answer such as "403 Forbidden" is a page, too.
      if (errorText && !/RESPONSE_CODE/.test(errorText)) throw new Error(`${url}: ${errorText}`);
    }, condition);
  }

  /** Goes to the empty page, which asks no server. */
  async leave() {
    await this.open('about:blank', 'true');
  }

  /**
   * Does something that leads to another document, such as a click on a link. Waits until that
   * document is loaded, meets the condition, and has settled.
   * @type {(act: () => Promise<unknown>, condition?: string) => Promise<void>}
   */
  async follow(act, condition = READY) {
    // The end of a document breaks off its requests, and its scripts would report that.
    await this.#answered();
    await this.run('window.isLeft = true');
    await act();
    await this.until(`!window.isLeft && document.readyState === "complete" && (${condition})`);
    await this.settle();
  }

  /** The value of an expression in the page. @type {(expression: string) => Promise<any>} */
  async run(expression) {
    const { result, exceptionDetails: thrown } = await this.send('Runtime.evaluate',
      { expression, awaitPromise: true, returnByValue: true });
    if (thrown) throw new Error(thrown.exception?.description ?? thrown.text);
    return result.value;
  }

  /**
   * Waits until an expression holds in this document or a later one, looking at each frame.
   * @type {(condition: string) => Promise<void>}
   */
  async until(condition) {
    await this.#watch(condition, 0);
  }

  /** Waits until what was changed is drawn. A picture follows its new size a frame later. */
  async frame() {
    await this.#watch('true', 1);
  }

  /** Waits until neither a font nor a transition changes the layout, and the result is drawn. */
  async settle() {
    await this.#watch(`document.fonts.status === "loaded"
      && document.getAnimations().every(it => it.playState !== "running")`, 1);
  }

  /**
   * Waits for the first event from now on that fits. Returns its parameters.
   * @type {(what: string, fits: (method: string, params: any) => boolean) => Promise<any>}
   */
  event(what, fits) {
    const { listeners } = this.#chromium;
    let listener, timer, idle = 0, all = 0;
    const found = new Promise((resolve, reject) => {
      listener = ({ method, params }) => fits(method, params) && resolve(params);
      listeners.push(listener);
      timer = setInterval(() => {
        idle = this.#fetches.size > 0 ? 0 : idle + 1;
        if (this.#chromium.failure) reject(this.#chromium.failure);
        if (idle > IDLE_MAX_S || ++all > WAIT_MAX_S) {
          reject(new Error([`never: ${what}`, ...this.problems].join('\n')));
        }
      }, 1000);
    });
    return found.finally(() => {
      clearInterval(timer);
      listeners.splice(listeners.indexOf(listener), 1);
    });
  }

  async size(width, height, scale = 1) {
    await this.send('Emulation.setDeviceMetricsOverride',
      { width, height, deviceScaleFactor: scale, mobile: false });
  }

  async dark(isDark) {
    await this.send('Emulation.setEmulatedMedia',
      { features: [{ name: 'prefers-color-scheme', value: isDark ? 'dark' : 'light' }] });
  }

  async press(key, modifiers = 0) {
    const code = CODES[key] ?? key.toUpperCase().charCodeAt(0);
    const text = key.length === 1 ? key : key === 'Enter' ? '\r' : undefined;
    const event = { key, text, modifiers, windowsVirtualKeyCode: code };
    await this.send('Input.dispatchKeyEvent', { type: text ? 'keyDown' : 'rawKeyDown', ...event });
    await this.send('Input.dispatchKeyEvent', { type: 'keyUp', ...event });
    await this.frame();
  }

  /** Makes `click` and `drag` use a finger instead of the mouse. */
  async touch(isTouch) {
    this.#isTouch = isTouch;
    await this.send('Emulation.setTouchEmulationEnabled', { enabled: isTouch });
  }

  async click(x, y) {
    await this.drag([[x, y]]);
  }

  /** Clicks twice in quick succession, however long the page or `between` takes. */
  async doubleClick(x, y, between = () => {}) {
    await this.click(x, y);
    await between();
    const secondAt = this.#pressedAt + DOUBLE_CLICK_S;
    this.#headStart = secondAt - Date.now() / 1000 - CLICK_PAUSE_S;
    await this.click(x, y);
  }

  /** Presses at the first point, moves through the others, and releases. */
  async drag([first, ...rest]) {
    this.#headStart += CLICK_PAUSE_S;
    const now = () => Date.now() / 1000 + this.#headStart;
    this.#pressedAt = now();

    const mouse = (type, [x, y], buttons) => this.send('Input.dispatchMouseEvent',
      { type, x, y, button: 'left', buttons, clickCount: 1, timestamp: now() });
    const finger = (type, ...at) => this.send('Input.dispatchTouchEvent',
      { type, touchPoints: at.map(([x, y]) => ({ x, y })), timestamp: now() });
    if (this.#isTouch) {
      // The events are sent together, so that a slow machine cannot turn a tap into a long press.
      const down = finger('touchStart', first);
      for (const point of rest) await finger('touchMove', point);
      // A finger that is still moving when it lifts starts a fling, which swallows the next tap.
      if (rest.length > 0) await new Promise(resolve => setTimeout(resolve, 300));
      await Promise.all([down, finger('touchEnd')]);
    } else {
      await mouse('mouseMoved', first, 0);
      await mouse('mousePressed', first, 1);
      for (const point of rest) await mouse('mouseMoved', point, 1);
      await mouse('mouseReleased', rest.at(-1) ?? first, 0);
    }
    await this.frame();
  }

  /** A picture of the page as PNG. */
  async shot(isWhole = false) {
    const { data } = await this.send('Page.captureScreenshot', { captureBeyondViewport: isWhole });
    return Buffer.from(data, 'base64');
  }

  /** Waits until a condition has held in one frame, and in so many `more` in a row. */
  async #watch(condition, more) {
    const mark = `${++this.#waits}:`;
    const source = `if (window === top) {
      let held = 0;
      const look = () => {
        try {
          held = (${condition}) ? held + 1 : 0;
          if (held > ${more}) ${REPORT}('${mark}');
          else requestAnimationFrame(look);
        } catch (why) {
          ${REPORT}('${mark}' + why);
        }
      };
      requestAnimationFrame(look);
    }`;
    const reported = this.event(condition, (method, params) =>
      method === 'Runtime.bindingCalled' && params.payload.startsWith(mark));
    const added = this.send('Page.addScriptToEvaluateOnNewDocument',
      { source, runImmediately: true });
    // A document in another process does not know the scripts that came while it was on its way.
    const remove = async () => this.send('Page.removeScriptToEvaluateOnNewDocument', await added)
      .catch(why => { if (!/Script not found/.test(why.message)) throw why; });
    const [{ payload }] = await Promise.all([reported, added]).finally(remove);
    if (payload !== mark) throw new Error(`${condition}: ${payload.slice(mark.length)}`);
  }

  /** Waits until the scripts have their answers, and ask for no more. */
  async #answered() {
    while (this.#fetches.size > 0) {
      await this.event('the end of all requests', () => this.#fetches.size === 0);
      await this.frame();
    }
  }

  #note({ method, params }) {
    const { problems } = this;
    switch (method) {
      case 'Runtime.exceptionThrown':
        problems.push(params.exceptionDetails.exception?.description);
        break;
      case 'Runtime.consoleAPICalled':
        if (params.type !== 'log') problems.push(params.args[0]?.value);
        break;
      case 'Log.entryAdded':
        problems.push(`${params.entry.text} ${params.entry.url ?? ''}`);
        break;
      case 'Network.requestWillBeSent':
        this.requests.push(params.request.url);
        if (params.type === 'Fetch') this.#fetches.add(params.requestId);
        break;
      case 'Network.loadingFinished':
      case 'Network.loadingFailed':
        this.#fetches.delete(params.requestId);
        break;
      case 'Page.frameNavigated':
        if (!params.frame.parentId) this.#fetches.clear();
    }
  }
}
