/**
 * `node page.mjs URLS CONDITION [QUERY]` opens each page twice in a new browser, and waits for the
 * condition. With a query, it times a search on the loaded page instead. It prints the cost of the
 * slowest first and second load, with the CPU time and the heap of the page's main thread.
 */
import { browser } from '../../../crates/viewer/tests/web/browser.js';

const [urls, condition, query] = process.argv.slice(2);
const page = await browser();

async function metrics() {
  const { metrics: all } = await page.send('Performance.getMetrics');
  return Object.fromEntries(all.map(({ name, value }) => [name, value]));
}

async function costOf(action) {
  // Enabling the metrics again resets them.
  await page.send('Performance.disable');
  await page.send('Performance.enable', { timeDomain: 'threadTicks' });
  const started = performance.now();
  await action();
  const wall_s = (performance.now() - started) / 1000;
  const { TaskDuration, JSHeapTotalSize } = await metrics();
  return { wall_s, cpu_s: TaskDuration, peak_mb: JSHeapTotalSize / 2 ** 20 };
}

async function search() {
  await page.press('/');
  await page.send('Input.insertText', { text: query });
  await page.until("document.querySelector('.hits li')");
}

async function load(url) {
  await page.leave();
  const opened = await costOf(() => page.open(url, condition));
  return query ? costOf(search) : opened;
}

try {
  await page.size(1280, 800);
  for (const round of ['first', 'second']) {
    const costs = [];
    for (const url of urls.split(' ')) costs.push(await load(url));
    if (page.problems.length > 0) throw new Error(`${round} load: ${page.problems.join('\n')}`);
    console.log(JSON.stringify(costs.sort((one, other) => other.wall_s - one.wall_s)[0]));
  }
} finally {
  await page.close();
}
