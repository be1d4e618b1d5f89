/** Plays "What broke?" with real clicks, and moves the reader's progress through files. */
import { readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from './firefox.js';
import { readAsset } from './tour-assets.js';
import { find, press } from './tour-reader.js';

export const CASES = readAsset('cases');
export const MAIN = find('main');

export const shows = (page, text) =>
  page.until(`${MAIN}?.innerText.includes(${JSON.stringify(text)})`);

export const stepOf = index => `${find('.diagram ol')}.children[${index}]`;

/** Starts a newcomer's first case, waits until a case asks for a step, and returns that case. */
export async function shownCase(page) {
  await page.until(find('.case :is(.diagram button, .prompt .primary)'));
  if (await page.run(`Boolean(${find('.case .prompt .primary')})`)) {
    await press(page, MAIN, 'Find the mistake');
    await page.until(find('.case .diagram button'));
  }

  const number = await page.run(`Number(${find('.case')}.dataset.number)`);
  return CASES.find(item => item.number === number);
}

export async function pickWrongStep(page) {
  const item = await shownCase(page);
  await press(page, stepOf(item.choices.find(step => !item.mistakes.includes(step))), '');
  await shows(page, 'Your pick');
  return item;
}

export async function pickFix(page, item, isCorrect) {
  const fix = item.fixes.find(candidate => candidate.isCorrect === isCorrect);
  await press(page, find('.case .fixes'), fix.text.replaceAll('`', ''));
  await shows(page, isCorrect ? 'This works' : 'This fails');
}

/** Picks the right step, and either the right fix or a wrong one. */
export async function answer(page, isSolved) {
  const item = await shownCase(page);
  const isBroken = item.mistakes.length > 0;
  const [step] = isSolved || isBroken ? item.mistakes : item.choices;

  if (step === undefined) await press(page, MAIN, 'Nothing is broken');
  else await press(page, stepOf(step), '');

  if (isBroken) await pickFix(page, item, isSolved);
  else await shows(page, 'nothing is broken');
}

/** Returns the text of the file that a button saves. */
export async function downloaded(page, button, directory, name) {
  const file = join(directory, name);
  await press(page, MAIN, button);
  await eventually(name, () => statSync(file, { throwIfNoEntry: false })?.size);

  const text = readFileSync(file, 'utf8');
  rmSync(file);
  return text;
}

export async function importFile(page, name, text) {
  await page.until(find('[type=file]'));
  await page.run(`(picker => {
    const transfer = new DataTransfer();
    transfer.items.add(new File([${JSON.stringify(text)}], ${JSON.stringify(name)}));
    picker.files = transfer.files;
    picker.dispatchEvent(new Event('change'));
  })(${find('[type=file]')})`);
}
