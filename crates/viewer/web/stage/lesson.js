/**
 * The headers of a script that only the page reads: the drawings, the names and words, the
 * prediction and the tasks. docs/internals/figures.md describes them.
 */
import { visible } from '../words.js';
import { PLAIN_FINDINGS } from './plain-findings.js';

/**
 * A pattern as a regular expression. `*` is any text, and `%` one digit. `{name}` is a word or a
 * number, and `{*name}` any text, that the replacement can use.
 * @type {(text: string) => RegExp}
 */
export function pattern(text) {
  const parts = text.split(/(\{\*?\w+\}|\*)/).map((part, nth) => {
    if (nth % 2 === 0) return part.replace(/[.+?^${}()|[\]\\]/g, '\\$&').replaceAll('%', '\\d');
    if (part === '*') return '.*?';
    return part[1] === '*' ? `(?<${part.slice(2, -1)}>.*?)` : `(?<${part.slice(1, -1)}>-?[\\w.#]+)`;
  });
  return new RegExp(`^${parts.join('')}$`);
}

/** @type {(text: string, by: string) => string[]} */
export const listed = (text, by) =>
  text
    .split(by)
    .map(it => it.trim())
    .filter(Boolean);

/** The first word, and the rest. @type {(text: string) => [string, string]} */
export function headed(text) {
  const [, head = '', rest = ''] = /^(\S+)\s*(.*)$/.exec(text) ?? [];
  return [head, rest];
}

/** @type {(header: Header, lanes: Lane[]) => Lesson} */
export function readLesson({ script: { lesson: lines = [] }, parts }, lanes) {
  /** @type {(name: string) => string[]} */
  const all = name => lines.filter(([it]) => it === name).map(([, value]) => value);
  const views = all('view')
    .map(headed)
    .map(([name, rest]) => ({ name, args: listed(rest, ',') }));
  const predict = readPrediction(all('predict')[0] ?? '', Number(all('reveal')[0]));
  const names = named(all('names'), parts ?? [], lanes);
  const isFigure = views.length > 0;
  const isReadOnly = views.some(({ args }) => args.includes('read-only'));

  const rules = isFigure ? [...all('say'), ...PLAIN_FINDINGS] : all('say');
  const { words, say } = speech(names, rules);
  return { views, predict, isFigure, isReadOnly, tasks: tasks(lines), names, words, say };
}

/** @type {(line: string, reveal?: number) => Lesson['predict']} */
export function readPrediction(line, reveal) {
  const [question, ...choices] = listed(line, '|');
  if (!question) return null;
  const right = choices.findIndex(it => it.startsWith('*'));
  const parts = choices.map(it => it.replace(/^\*/, '').split(' => '));
  const reasons = parts.map(it => it.slice(1).join(' => '));
  const texts = parts.map(([text]) => text);
  return { question, choices: texts, reasons, right, reveal: reveal || Infinity };
}

/**
 * What stands for each lane, key and value. A node without a name is called after its part. In a
 * script that names anything, a client without a name is the reader.
 * @type {(lines: string[], parts: NonNullable<Header['parts']>, lanes: Lane[]) =>
 * Map<string, string>}
 */
function named(lines, parts, lanes) {
  const names = new Map(
    lines
      .flatMap(line => listed(line, ';'))
      .flatMap(entry => {
        const [keys = '', name = ''] = listed(entry, ' = ');
        return listed(keys, ' ').map(key => /** @type {[string, string]} */ ([key, name]));
      }),
  );
  for (const { name } of lines.length ? lanes : []) {
    if (/^c\d+$/.test(name) && !names.has(name)) names.set(name, names.get('clients') ?? 'you');
  }
  for (const { name, nodes } of parts) {
    nodes.forEach((node, nth) => {
      const key = `n${node + 1}`;
      if (!names.has(key)) names.set(key, nodes.length > 1 ? `${name} ${nth + 1}` : name);
    });
  }
  return names;
}

/** @type {(names: Map<string, string>, lines: string[]) => Pick<Lesson, 'words' | 'say'>} */
function speech(names, lines) {
  const rules = lines.map(line => {
    const [from, to = ''] = line.split('=>').map(it => it.trim());
    return { from: pattern(from), to };
  });

  /** @type {Lesson['words']} */
  const words = text =>
    visible(text, 1000)
      .replace(/\b[a-z]\w*\b/g, word => (word !== 'clients' && names.get(word)) || word)
      .replaceAll("you's", 'your')
      .replace(/\byou was\b/g, 'you were');

  /** @type {(value: string) => string} */
  const valueName = value => names.get(value) ?? names.get('#')?.replace('#', value) ?? value;
  /** @type {(text: string) => string} */
  const withValues = text => text.replace(/\b\d+\b/g, valueName);

  /** @type {(text: string) => string} */
  const asList = text =>
    listed(withoutRanges(text), ' ')
      .map(item => say(`item ${item}`) ?? withValues(item))
      .join(', ');

  /** How a replacement inserts a capture, by its opening bracket. */
  const inserts = { '{': String, '[': withValues, '<': asList };

  /** @type {Lesson['say']} */
  const say = text => {
    const rule = rules.find(({ from }) => from.test(text));
    if (!rule) return undefined;

    const captures = rule.from.exec(text)?.groups ?? {};
    const filled = rule.to.replace(/[{[<](\w+)[}\]>]/g, (whole, name) => {
      const insert = inserts[/** @type {keyof typeof inserts} */ (whole[0])];
      return Object.hasOwn(captures, name) ? insert(captures[name]) : whole;
    });
    return words(filled);
  };

  return { words, say };
}

/** Spells out each range of nodes, such as `n1-n3`. @type {(text: string) => string} */
const withoutRanges = text =>
  text.replace(/\bn(\d+)-n(\d+)\b/g, (_, first, last) => {
    const length = Number(last) - Number(first) + 1;
    return Array.from({ length }, (__, nth) => `n${Number(first) + nth}`).join(' ');
  });

/** Each `task` owns the lines up to the next one. @type {(lines: string[][]) => Task[]} */
function tasks(lines) {
  /** @type {Task[]} */
  const all = [];
  for (const [name, value] of lines) {
    if (name === 'task') all.push({ text: value, goals: [], clicks: [], steps: [], then: '' });
    const task = all.at(-1);
    if (task && name === 'goal') task.goals = listed(value, ';');
    if (task && name === 'clicks') {
      const [list, text] = value.split(' => '),
        clicks = listed(list, ';');
      task.clicks.push(...clicks);
      if (text) task.steps.push({ clicks, text });
    }
    if (task && name === 'then') task.then = value;
  }
  return all;
}

/**
 * A message without the names of its types, and without the ids of requests: `Vote: term 1`.
 * @type {(label: string, body: string) => string}
 */
export function plain(label, body) {
  const bare = body.replace(/\w+: (Some\()?RequestId \{[^}]*\}\)?/g, '');
  const fields = bare.matchAll(/(\w+): (?:\w+\()?([\w.#-]+\b(?! ?[({])|\{[^:{}]*\}|\[[^:[\]]*\])/g);
  const said = [...fields].slice(0, 4).map(([, name, value]) => `${name} ${value}`);
  return said.length ? `${label}: ${said.join(', ')}` : label;
}
