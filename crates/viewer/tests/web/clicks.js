/**
 * Measures a built site: `node clicks.js target/site`. For each chapter, the bytes until its first
 * figure plays. For each piece, the time from a click on "Crash" to the new picture, at five
 * moments.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { browser } from './browser.js';
import { host } from './host.js';

const folder = process.argv[2];
const [site, page] = [await host(folder), await browser()];
await page.size(1280, 800);

const open = path => page.open(site.address + path);

for (const name of readdirSync(folder).filter(it => it.endsWith('.html'))) {
  if (!/src="figures\/(?!recorded-)[\w-]+\.svg/.test(readFileSync(join(folder, name), 'utf8'))) continue;
  await page.send('Network.clearBrowserCache');
  site.bytes = site.module = 0;
  await open(name);
  await page.until(`!document.querySelector('main img[src^="figures/widgets/"]')`);
  await page.run('document.querySelector(".offer, .stage:not(.recorded)").scrollIntoView()');
  await page.until('document.querySelector(".stage canvas")');
  console.log(`${name}\t${Math.round((site.bytes + site.module) / 1000)} KB`);
}

for (const [id] of JSON.parse(readFileSync(join(folder, 'stage/pieces.json'), 'utf8'))) {
  await open(`stage.html#piece=${id}`);
  await page.until('document.querySelector(".stage canvas")');
  const times = await page.run(`(async () => {
    const { player } = document.querySelector('.stage'), times = [];
    const { end, calm_from: calm = Infinity } = player.film.header;
    const button = text => [...document.querySelectorAll('.actions button')].find(it => it.textContent === text);
    document.querySelector('.node')?.click();
    for (const part of [0.1, 0.3, 0.5, 0.7, 0.9]) {
      player.seek(player.film.begin + (Math.min(end, calm) - player.film.begin) * part);
      const begin = performance.now();
      (button('Crash') ?? button('Restart') ?? document.querySelector('.target')).click();
      await player.queue;
      await new Promise(requestAnimationFrame);
      times.push(Math.round(performance.now() - begin));
      await player.reset();
      while (player.isJudging) await new Promise(requestAnimationFrame);
    }
    return times.sort((a, b) => a - b);
  })()`);
  console.log(`${id}\tmedian ${times[2]} ms\tlongest ${times[4]} ms`);
}
await page.close();
site.end();
