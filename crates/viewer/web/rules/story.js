/** Turns a run into a film with a sentence for each step, the reader's decision and the harm. */
import { complaint, nameOf, readFilm } from '../stage/film.js';
import { listed } from '../stage/lesson.js';
import { requestLabel } from '../stage/moves.js';
import { loadViews } from '../stage/scenery.js';
import { answerOrder, storyScript } from './runs.js';

/** How to say a move for which the rule has no `say: step` line. @type {[RegExp, string][]} */
const SENTENCES = [
  [/^crash (.*)/, '$1 crashes.'],
  [/^start (.*)/, '$1 restarts.'],
  [/^pause (.*)/, '$1 freezes.'],
  [/^resume (.*)/, '$1 wakes up.'],
  [/^cut (.*) \| (.*)/, 'The network cuts $1 off from $2.'],
  [/^cut (.*) -> (.*)/, 'Messages from $1 stop reaching $2.'],
  [/^heal$/, 'The network heals.'],
  [/^lose (\w+) (\w+).*/, 'A message from $1 to $2 is lost.'],
  [/^expire .* of (\w+)$/, '$1 times out.'],
  [/^skew (\w+) \+(\d+)ms/, "$1's clock jumps $2 ms ahead."],
  [/^skew (\w+) -(\d+)ms/, "$1's clock jumps $2 ms back."],
  [/^lie (\w+) silence/, '$1 goes silent.'],
  [/^lie (\w+) .*/, '$1 starts to lie.'],
  [/^honest (.*)/, '$1 stops lying.'],
  [/^finish$/, 'All faults end, and every server is checked.'],
];
const NODE_PANIC = /^(n\d+) panicked /;
const REQUEST = /^(?:ask|(c\d+) asks) (\w+): (.*)/;

/**
 * Without a `text`, the node runs its own line.
 * @type {(send: SendOrder, rule: RuleSpec, run: RuleRun,
 * answer?: { text: string, loss?: RuleLoss }) => Promise<RuleStory>}
 */
export async function tellStory(send, rule, run, { text, loss } = { text: '' }) {
  const order = {
    node: rule.node,
    source: { script: storyScript(rule, run) },
    play: {},
    rule: text ? answerOrder(rule, run, text) : undefined,
  };
  const film = readFilm(await send(order));
  film.lesson.isReadOnly = true;
  await loadViews(film);

  const [scene, ...turns] = film.paragraphs;
  scene.text = film.lesson.words(scene.text);
  for (const turn of turns) {
    turn.text = listed(turn.text, ';').map(move => moveInWords(film, move)).join(' ').trim();
  }
  film.paragraphs = withoutSilentTurns(film.paragraphs);
  insertResponses(film);
  if (!loss) return { film, decisionStep: -1, harm: '' };

  const { at, words } = harmOf(film, loss);
  const end = Math.max(at, loss.decision?.at ?? 0, film.begin);
  endAt(film, end);
  const decisionStep = loss.decision ? insertDecision(film, loss.decision) : -1;
  film.paragraphs.push({ from: end, to: end, text: words, code: [] });

  return { film, decisionStep, harm: words };
}

/** @type {(film: Film, move: string) => string} */
function moveInWords(film, move) {
  const { say, words, names } = film.lesson;
  const own = say(`step ${move}`);
  if (own !== undefined) return capitalized(own);

  const [, client, node, request] = REQUEST.exec(move) ?? [];
  if (node) {
    const name = names.get(client) ?? names.get('clients') ?? 'you';
    const sender = name === 'you' ? 'A client' : capitalized(name);
    return `${sender} sends “${requestLabel(film, request)}” to ${words(node)}.`;
  }

  const [pattern = '', sentence = ''] = SENTENCES.find(([known]) => known.test(move)) ?? [];
  const told = move.replace(pattern, sentence);
  const withLists = told.replace(/(n\d+) (?=n\d+ n\d)/g, '$1, ').replace(/(n\d+) (?=n\d)/g, '$1 and ');
  return capitalized(words(withLists));
}

/** A turn without words becomes part of the one before it. @param {Paragraph[]} paragraphs */
function withoutSilentTurns([scene, ...turns]) {
  const kept = [scene];
  for (const turn of turns) {
    if (turn.text) kept.push(turn);
    else kept[kept.length - 1].to = turn.to;
  }
  return kept;
}

/** @type {(film: Film, loss: RuleLoss) => { at: number, words: string }} */
function harmOf(film, { harm, decision }) {
  const { end } = film.header;
  if (harm.kind === 'no progress') return { at: end, words: film.lesson.words(harm.words) };

  if (harm.kind === 'panic') {
    const node = subjectOf(film, decision?.node ?? 0);
    const message = decision?.panic?.replaceAll('`', '');
    return { at: decision?.at ?? end, words: `${node} panics in your line: ${message}.` };
  }

  const finding = film.findings.find(({ id }) => id === harm.id);
  if (!finding) throw new Error('the replay of the failure differs from its first run');
  return { at: finding.at, words: `${findingInWords(film, finding).replace(/\.$/, '')}.` };
}

/** @type {(film: Film, finding: Finding) => string} */
function findingInWords(film, finding) {
  const { say, words } = film.lesson;
  const [, node] = NODE_PANIC.exec(finding.sentence) ?? [];
  const hasOwnWords = say(`${finding.id} ${finding.sentence}`) !== undefined;
  if (!node || hasOwnWords) return complaint(film, finding);

  return `${capitalized(words(node))} panics, because the rest of its code relies on your line`;
}

/** @type {(film: Film, end: number) => void} */
function endAt(film, end) {
  film.header.told = end;
  film.paragraphs = film.paragraphs.filter(({ from }, index) => index === 0 || from < end);
  film.paragraphs[film.paragraphs.length - 1].to = end;
}

/** Adds a step for each response that has a `say: response` line. @param {Film} film */
function insertResponses(film) {
  for (const { begin, end, who, outcome, raw } of film.calls) {
    const text = film.lesson.say(`response ${who} ${outcome} ${raw}`);
    if (text && begin >= film.begin && end < film.header.end) insertStep(film, end, text);
  }
}

/** @type {(film: Film, decision: Decision) => number} */
function insertDecision(film, { node, at }) {
  return insertStep(film, at, `${subjectOf(film, node)} runs your line.`);
}

/**
 * Splits the paragraph that contains this moment. Returns the index of the second part.
 * @type {(film: Film, at: number, text: string) => number}
 */
function insertStep({ paragraphs }, at, text) {
  const index = Math.max(0, paragraphs.findLastIndex(({ from }) => from < at));

  paragraphs.splice(index + 1, 0, { from: at, to: paragraphs[index].to, text, code: [] });
  paragraphs[index].to = at;
  return index + 1;
}

/** A node's name at the start of a sentence. @type {(film: Film, node: number) => string} */
function subjectOf(film, node) {
  return capitalized(film.lesson.say(`subject n${node + 1}`) ?? nameOf(film, node));
}

/** @param {string} text */
const capitalized = text => text.charAt(0).toUpperCase() + text.slice(1);
