/**
 * Drives a headless, offline Firefox through Marionette, its built-in automation protocol. It
 * offers the few methods of browser.js that the tour's tests need.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const PREFERENCES = {
  'marionette.port': 0,
  'network.dns.disabled': true,
  'network.proxy.type': 0,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'datareporting.usage.uploadEnabled': false,
  'browser.download.folderList': 2,
  'browser.download.alwaysOpenPanel': false,
  'ui.prefersReducedMotion': 0,
  // Marionette would relax the rules that keep the storage of different files apart.
  'remote.prefs.recommended': false,
  'browser.aboutwelcome.enabled': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'browser.startup.page': 0,
  'browser.newtabpage.enabled': false,
  'termsofuse.bypassNotification': true,
  'focusmanager.testmode': true,
};
/** This limit only serves to end a test that has failed. */
const WAIT_MAX_MS = 120_000;
/** The pages would take two quicker clicks for a double click. */
const CLICK_PAUSE_MS = 550;

/** Waits until a function returns something truthy, and returns that. */
export async function eventually(what, look) {
  for (let waited = 0; waited < WAIT_MAX_MS; waited += 100) {
    const found = look();
    if (found) return found;
    await sleep(100);
  }
  throw new Error(`never: ${what}`);
}

/**
 * Starts the browser, which saves downloads in the given directory. A `profile` directory outlasts
 * it, for a restart.
 */
export async function firefox(downloads, options = {}) {
  const home = mkdtempSync(join(tmpdir(), 'splitbrain-firefox-'));
  const { profile = home } = options;
  const lines = Object.entries({ ...PREFERENCES, 'browser.download.dir': downloads })
    .map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`);
  writeFileSync(join(profile, 'user.js'), lines.join(''));
  const flags = ['--headless', '--marionette', '--offline', '--no-remote', '--profile', profile];
  const child = spawn('firefox', flags, { stdio: 'ignore', env: { ...process.env, HOME: home } });
  process.on('exit', () => child.kill());
  await once(child, 'spawn');
  const ended = once(child, 'close');
  const cleanUp = async () => {
    await ended;
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    const file = join(profile, 'MarionetteActivePort');
    const port = await eventually(file, () => existsSync(file) && Number(readFileSync(file)));
    const command = await marionette(port);
    const send = (name, parameters) => command(`WebDriver:${name}`, parameters);
    // Unlike a signal, this lets Firefox finish writing its profile.
    const close = () => command('Marionette:Quit', {}).catch(() => child.kill()).then(cleanUp);
    await send('NewSession', { timeouts: { script: WAIT_MAX_MS } });
    return Object.assign(new Page(), { send, close });
  } catch (error) {
    child.kill();
    await cleanUp();
    throw error;
  }
}

/** Returns a function that sends a command. A message is its length, a colon, and JSON. */
async function marionette(port) {
  const socket = connect(port, '127.0.0.1'), chunks = socket[Symbol.asyncIterator]();
  let buffer = Buffer.alloc(0), id = 0;
  const receive = async () => {
    for (;;) {
      const start = buffer.indexOf(':') + 1, end = start + parseInt(buffer.subarray(0, start));
      if (buffer.length >= end) {
        const message = JSON.parse(buffer.subarray(start, end));
        buffer = buffer.subarray(end);
        return message;
      }
      const { value, done } = await chunks.next();
      if (done) throw new Error('Firefox has exited');
      buffer = Buffer.concat([buffer, value]);
    }
  };
  // Firefox greets us first.
  await receive();
  return async (command, parameters) => {
    const text = JSON.stringify([0, ++id, command, parameters]);
    socket.write(`${Buffer.byteLength(text)}:${text}`);
    const [, , error, result] = await receive();
    if (error) throw new Error(`${error.message}: ${text}`);
    return Array.isArray(result) ? result : result?.value;
  };
}

class Page {
  #clickedAt = 0;

  async open(url) {
    await this.send('Navigate', { url });
    await this.until('document.documentElement.dataset.ready');
  }

  run(expression) {
    return this.send('ExecuteScript', { script: `return (${expression})`, args: [] });
  }

  /** Waits until an expression holds in this document or a later one. */
  async until(condition) {
    try {
      await this.run(`(async () => {
        do await new Promise(resolve => window.requestAnimationFrame(resolve)); while (!(${condition}));
      })()`);
    } catch (error) {
      if (!error.message.startsWith('Document was unloaded')) throw error;
      await this.until(condition);
    }
  }

  frame() {
    return this.until('true');
  }

  /** Acts in a new tab, and returns to this one. */
  async inAnotherTab(act) {
    const own = await this.send('GetWindowHandle', {});
    await this.send('NewWindow', { type: 'tab' });
    const handles = await this.send('GetWindowHandles', {});

    await this.send('SwitchToWindow', { handle: handles.find(handle => handle !== own) });
    await act();
    await this.send('SwitchToWindow', { handle: own });
  }

  size(width, height) {
    return this.send('SetWindowRect', { width, height });
  }

  async click(x, y) {
    const actions = [
      { type: 'pause', duration: Math.max(0, this.#clickedAt + CLICK_PAUSE_MS - Date.now()) },
      { type: 'pointerMove', x: Math.round(x), y: Math.round(y) },
      { type: 'pointerDown', button: 0 },
      { type: 'pointerUp', button: 0 },
    ];
    await this.send('PerformActions', { actions: [{ type: 'pointer', id: 'mouse', actions }] });
    this.#clickedAt = Date.now();
  }
}
