/** After Raft's last rule, offers the node with all of the reader's rules as a Rust program. */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { download } from '../stage/share.js';
import { onStoreChange } from '../stage/storage.js';
import { savedAnswer } from './answers.js';
import { Attack } from './attack.js';
import { PROGRAM, blanksIn, programOf } from './program.js';

const COMMANDS = `mv ~/Downloads/${PROGRAM}.rs crates/splitbrain/examples/
cargo example ${PROGRAM}`;

/** @type {(file: CodePart[], rules: Record<string, RuleSpec>, send: SendOrder) => HTMLElement} */
export function downloadPanel(file, rules, send) {
  const needed = blanksIn(file).map(name => rules[name]);
  needed.sort((left, right) => left.title.localeCompare(right.title));
  const panel = h('div', { className: 'download' });
  const status = h('p', { role: 'status' });

  const save = async () => {
    // An imported answer could be any text, and the reader is about to compile and run it.
    for (const rule of needed) {
      const error = await new Attack(send, rule, savedAnswer(rule.name)).error();
      if (error) throw new Error(`the page rejects your answer to “${rule.title}”`);
    }
    download(programOf(file, savedAnswer), `${PROGRAM}.rs`, 'text/rust');
  };
  const onclick = () => save().then(() => fill(status), error => fill(status, refusal(error)));

  const update = () => {
    const missing = needed.filter(({ name }) => !savedAnswer(name));
    fill(panel, missing.length > 0 ? stillToWrite(missing) : [offer(onclick), status]);
  };
  onStoreChange(update);
  update();
  return panel;
}

/** @param {RuleSpec[]} missing */
function stillToWrite(missing) {
  /** @param {RuleSpec} rule */
  const item = ({ name, title }) => h('li', null, h('a', { href: `#rule-${name}` }, title));

  return [
    h('p', null, h('b', null, 'Your Raft. '), 'To download it as a program, finish these rules:'),
    h('ul', null, missing.map(item)),
  ];
}

/** @param {() => void} onclick */
function offer(onclick) {
  return [
    h(
      'p',
      null,
      h('b', null, 'Your Raft. '),
      "You've written all five rules. Download the whole server, and run these commands in your ",
      'clone. They compile it with ',
      h('a', { href: 'https://rustup.rs' }, 'Rust'),
      ', and attack it with lost messages, crashes and partitions.',
    ),
    h('pre', null, COMMANDS),
    h('div', { className: 'bar' }, h('button', { type: 'button', onclick }, `Download ${PROGRAM}.rs`)),
  ];
}
