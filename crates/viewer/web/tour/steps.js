/** Performs an instruction's steps on a figure, with the controls that the reader would use. */

/**
 * A figure can handle the steps that name no control, such as `Step 2`, and then returns true.
 * @typedef {HTMLElement & { perform?: (step: string) => boolean | Promise<boolean> }} Figure
 */

const CONTROLS = 'button, input, select, textarea, [role=button]';
/** How long a figure that isn't busy may take to offer a control. */
const TIMEOUT_MS = 5000;

const nextFrame = () => new Promise(requestAnimationFrame);

/** @param {Figure} figure @param {string} steps Separated by semicolons. */
export async function performSteps(figure, steps) {
  // A click ends a figure's introduction, and reveals the controls that an opening holds back.
  figure.click();

  for (const step of steps.split(';').map(text => text.trim())) {
    await untilIdle(figure);
    figure.dispatchEvent(new Event('instruction'));
    if (await figure.perform?.(step)) continue;

    const [name, value] = step.split(/ = (.*)/);
    const control = await untilOffered(figure, name);
    if (value === undefined) click(control);
    else setValue(control, value);
  }
  await untilIdle(figure);
}

/** @param {Element} figure */
async function untilIdle(figure) {
  do await nextFrame();
  while (figure.matches('[aria-busy=true], :has([aria-busy=true])'));
}

/** @param {Element} figure @param {string} name */
async function untilOffered(figure, name) {
  const deadline = performance.now() + TIMEOUT_MS;
  while (performance.now() < deadline) {
    const control = findControl(figure, name);
    if (control) return control;
    await untilIdle(figure);
  }
  throw new Error(`The figure doesn't offer “${name}” right now.`);
}

/**
 * Prefers a whole name to the start of one, and then a visible control to a hidden one.
 * @param {Element} figure @param {string} name
 */
function findControl(figure, name) {
  const enabled = [...figure.querySelectorAll(CONTROLS)].filter(
    control => !control.matches(':disabled, .predict *'),
  );
  const exact = enabled.filter(control => namesOf(control).includes(name));
  const similar = enabled.filter(control => namesOf(control).some(it => it.startsWith(name)));

  const candidates = exact.length > 0 ? exact : similar;
  return candidates.find(control => control.checkVisibility()) ?? candidates.at(0);
}

/** @param {Element} control */
function namesOf(control) {
  const { labels } = /** @type {HTMLInputElement} */ (control);
  const texts = [control, ...(labels ?? [])].map(element => element.textContent);
  const names = [control.getAttribute('aria-label'), control.getAttribute('title'), ...texts];
  return names.map(name => (name ?? '').replace(/\s+/g, ' ').trim());
}

/** An SVG element has no `click` method. @param {Element} control */
function click(control) {
  control.dispatchEvent(new MouseEvent('click', { bubbles: true, cancelable: true }));
}

/** @param {Element} control @param {string} value */
function setValue(control, value) {
  if (control.matches('button, [role], [type=checkbox]')) {
    const isOn = control.matches(':checked, [aria-checked=true], [aria-pressed=true]');
    if (isOn !== (value === 'on')) click(control);
    return;
  }

  if (control instanceof HTMLSelectElement) choose(control, value);
  else /** @type {HTMLInputElement} */ (control).value = value;
  for (const type of ['input', 'change']) control.dispatchEvent(new Event(type, { bubbles: true }));
}

/** @param {HTMLSelectElement} menu @param {string} text */
function choose(menu, text) {
  const options = [...menu.options];
  const option =
    options.find(it => it.text === text) ?? options.find(it => it.text.startsWith(text));
  if (!option) throw new Error(`The figure doesn't offer “${text}” right now.`);
  menu.selectedIndex = option.index;
}
