/**
 * Opens the page of an exported store from disk, and checks that each scenario runs the store's
 * own code. tools/manual/course/grading.sh passes the page's path.
 */
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { browser } from './browser.js';

const page = await browser();
try {
  await page.open(pathToFileURL(process.argv[2]).href);

  /** @type {{ scripts: string[], module?: string }} */
  const store = JSON.parse(await page.run('document.querySelector("#store").textContent'));
  /** @type {number} */
  const stages = await page.run('document.querySelectorAll("#play .stage").length');

  assert.ok(store.module, 'the page only has recorded runs');
  assert.equal(stages, store.scripts.length);
  assert.deepEqual(page.problems, []);
  console.log(`${stages} scenarios run in the browser`);
} finally {
  await page.close();
}
