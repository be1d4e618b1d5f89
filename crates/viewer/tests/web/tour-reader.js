/** Uses a lesson with real clicks and a running clock, in either Chromium or Firefox. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from './firefox.js';

export const TOUR = new URL('../../../../tour/', import.meta.url);

export const find = selector => `document.querySelector(${JSON.stringify(selector)})`;

/** An expression for a live figure. */
export const figure = name =>
  `[...document.querySelectorAll('main .stage')].find(it => it.player?.piece.id === 'figure/${name}')`;

/** Scrolls to a figure's static picture, and waits for a condition: by default, that it's live. */
export function scrollToFigure(page, name, condition = `${figure(name)}?.querySelector('.screen').picture`) {
  const still = find(`[src="figures/${name}.svg"], [data-src="figures/${name}.svg"]`);
  return page.until(`(${still}?.closest('details')?.setAttribute('open', ''),
    ${still}?.scrollIntoView(), ${condition})`);
}

/** Scrolls through the page until every figure is live. */
export async function loadFigures(page) {
  await page.until(`(it => (it?.closest('details')?.setAttribute('open', ''), it?.scrollIntoView(), !it))(
    ${find('main img:not([data-src*="ideas/"])')})`);
  await page.until(`[...document.querySelectorAll('.screen')].every(it => it.picture)`);
}

/** Clicks the button or link inside `parent` whose name starts with `name`. */
export async function press(page, parent, name) {
  const control = `[...${parent}.querySelectorAll('button, a')].find(it =>
    it.checkVisibility() && [it.ariaLabel, it.title, it.textContent].some(text =>
      text?.startsWith(${JSON.stringify(name)})))`;
  await page.until(control);
  await page.run(`void ${control}.scrollIntoView({ block: 'center' })`);
  await page.until('true');
  await page.click(...(await page.run(
    `(box => [box.x + box.width / 2, box.y + box.height / 2])(${control}.getClientRects()[0])`,
  )));
}

/** Turns off a rule of the Raft game, and makes the moves that beat it. */
export async function winGame(page, rule = 1) {
  const game = figure('raft-game');
  await loadFigures(page);
  const moves = await page.run(`${game}.player.film.lesson.tasks[${rule - 1}].clicks`);
  for (const name of [`${rule}.`, ...moves]) {
    await press(page, game, name);
    await page.until(`!${game}.player.waiting && !${game}.player.isPlaying`);
  }
  return page.run(`${game}.querySelector('.task').textContent`);
}

/** Clicks the share button inside `parent`, and returns the downloaded page. */
export async function shareWin(page, parent, downloads) {
  const file = join(downloads, 'i-broke-raft.html');
  await press(page, parent, 'Share');
  await eventually(file, () => existsSync(file) && /<\/script>\s*(<\/body><\/html>)?$/.test(readFileSync(file)));
  const html = readFileSync(file, 'utf8');
  rmSync(file);
  return html;
}
