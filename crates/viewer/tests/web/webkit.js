/**
 * Runs a script on one of the tour's pages in WebKitGTK's MiniBrowser, and then quits the browser.
 *
 * WebKit's WebDriver only offers private sessions, which store nothing. So the script is appended
 * to a copy of the page, and reports through the console.
 */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { TOUR, readPage } from './tour-assets.js';

/** This limit only serves to end a test that has failed. */
const VISIT_MAX_S = 120;
const LIBRARIES = '/usr/lib';

/**
 * Waits until an expression is truthy, and returns its value. The browser's profile and the copy
 * of the page are kept in `home`.
 */
export async function visitInWebKit(home, name, expression) {
  const script = `const timer = setInterval(() => {
    const value = document.documentElement.dataset.ready && (${expression});
    if (!value) return;
    clearInterval(timer);
    console.log('RESULT ' + JSON.stringify(value));
    window.close();
  }, 100);`;

  const copy = join(home, name);
  writeFileSync(copy, `${readPage(name)}<script>${script}</script>`);
  const assets = join(home, 'assets');
  if (!existsSync(assets)) symlinkSync(fileURLToPath(new URL('assets', TOUR)), assets);

  const browser = [miniBrowser(), '--enable-write-console-messages-to-stdout=true'];
  const command = ['-a', 'timeout', VISIT_MAX_S, ...browser, pathToFileURL(copy).href];
  const env = { PATH: process.env.PATH, HOME: home };
  const { stdout, stderr } = await promisify(execFile)('xvfb-run', command, { env });

  const [, result] = /RESULT (.*)/.exec(stdout + stderr) ?? [];
  if (!result) throw new Error(`WebKit has reported nothing:\n${stderr}`);
  return JSON.parse(result);
}

function miniBrowser() {
  const paths = readdirSync(LIBRARIES).map(platform =>
    join(LIBRARIES, platform, 'webkit2gtk-4.1/MiniBrowser'));
  const path = paths.find(existsSync);
  if (!path) throw new Error('install the packages libwebkit2gtk-4.1-0 and xvfb');
  return path;
}
