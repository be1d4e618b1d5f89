/**
 * Drives a headless Chromium over a pipe: no port is opened, and no other package is needed.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const FLAGS = [
  '--headless', '--disable-gpu', '--disable-quic', '--no-first-run', '--hide-scrollbars',
  '--disable-background-networking', '--disable-component-update', '--disable-sync',
  '--remote-debugging-pipe',
  // No such name exists outside this browser.
  '--host-resolver-rules=MAP other-site.invalid 127.0.0.1',
];

/** Starts the browser, with one empty page. */
export async function browser() {
  const folder = mkdtempSync(join(tmpdir(), 'splitbrain-web-'));
  // Chromium does not start as root with its sandbox.
  const flags = process.getuid?.() === 0 ? [...FLAGS, '--no-sandbox'] : FLAGS;
  const child = spawn('chromium', [...flags, `--user-data-dir=${folder}`, 'about:blank'],
    { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
  process.on('exit', () => child.kill());
  const waiting = new Map(), listeners = [];
  let text = '', number = 0;
  child.on('error', why => waiting.forEach(({ reject }) => reject(why)));
  child.stdio[4].setEncoding('utf8').on('data', part => {
    const messages = (text + part).split('\0');
    text = messages.pop();
    for (const message of messages.map(it => JSON.parse(it))) {
      if (!message.id) listeners.forEach(listener => listener(message));
      const call = waiting.get(message.id);
      waiting.delete(message.id);
      if (message.error) call?.reject(new Error(message.error.message));
      else call?.resolve(message.result);
    }
  });
  let sessionId;
  const send = (method, params = {}) => new Promise((resolve, reject) => {
    waiting.set(++number, { resolve, reject });
    child.stdio[3].write(`${JSON.stringify({ id: number, method, params, sessionId })}\0`);
  });
  const { targetInfos } = await send('Target.getTargets');
  const { targetId } = targetInfos.find(({ type }) => type === 'page');
  sessionId = (await send('Target.attachToTarget', { targetId, flatten: true })).sessionId;
  for (const domain of ['Page', 'Runtime', 'Log', 'Network']) await send(`${domain}.enable`);
  const close = async () => {
    const ended = new Promise(resolve => child.on('exit', resolve));
    sessionId = undefined;
    send('Browser.close').catch(() => {});
    await ended;
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  return new Page(send, listeners, close);
}

/** The codes of the keys that are no letters. */
const CODES = { ArrowLeft: 37, ArrowUp: 38, ArrowRight: 39, ArrowDown: 40, Enter: 13, Escape: 27, Tab: 9 };

class Page {
  /** What went wrong in the page: errors, warnings, broken rules. */
  problems = [];
  /** The address of each request. */
  requests = [];

  constructor(send, listeners, close) {
    Object.assign(this, { send, listeners, close });
    listeners.push(({ method, params }) => {
      if (method === 'Runtime.exceptionThrown') this.problems.push(params.exceptionDetails.exception?.description);
      if (method === 'Runtime.consoleAPICalled' && params.type !== 'log') this.problems.push(params.args[0]?.value);
      if (method === 'Log.entryAdded') this.problems.push(`${params.entry.text} ${params.entry.url ?? ''}`);
      if (method === 'Network.requestWillBeSent') this.requests.push(params.request.url);
    });
  }

  /** Opens an address, and waits until the page says that it is ready. */
  async open(url) {
    await this.send('Page.navigate', { url });
    await this.until('document.documentElement?.dataset.ready === "true"');
  }

  /** The value of an expression in the page. */
  async run(expression) {
    const { result, exceptionDetails } = await this.send('Runtime.evaluate',
      { expression, awaitPromise: true, returnByValue: true });
    if (exceptionDetails) throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
    return result.value;
  }

  /** Waits until an expression holds, looking at each frame. */
  async until(condition) {
    const frames = `new Promise((done, fail) => { let left = 1200; const look = () => {
      if (${condition}) done(); else if (left--) requestAnimationFrame(look); else fail(new Error('never: ${
  condition.replaceAll("'", '"')}')); }; look(); })`;
    for (let tries = 0; ; tries++) {
      try {
        await this.run(frames);
        return;
      } catch (why) {
        // The page may have been left meanwhile.
        if (tries > 5 || !/context|navigat/i.test(why.message)) throw why;
      }
    }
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

  /** Waits until what was changed is drawn. */
  async frame() {
    await this.run('new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))');
  }

  async click(x, y) {
    for (const type of ['mouseMoved', 'mousePressed', 'mouseReleased']) {
      await this.send('Input.dispatchMouseEvent', { type, x, y, button: 'left', clickCount: 1 });
    }
    await this.frame();
  }

  /** A picture of the page as PNG. */
  async shot(isWhole = false) {
    const { data } = await this.send('Page.captureScreenshot', { captureBeyondViewport: isWhole });
    return Buffer.from(data, 'base64');
  }
}
