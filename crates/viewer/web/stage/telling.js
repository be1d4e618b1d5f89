/** The words of the stage: the narration above the picture, and the verdict below it. */
import { fill, h, set } from '../dom.js';
import { visible } from '../words.js';
import { engine } from './engine.js';
import { complaint } from './film.js';
import { requestLabel } from './moves.js';
import { outcome } from './questions.js';
import { namesIn } from './scenery.js';

/** @type {(player: Player) => HTMLElement} */
export function heading(player) {
  const it = h('p', { className: 'title' }, visible(player.piece.title));
  // The title would give away the answer to a prediction, and the reader's changes can falsify it.
  player.listeners.push(() => {
    const isPending = player.film.lesson.predict && player.paragraph && !player.isAtEnd;
    const hasMovesUnderLoad = Boolean(player.film.header.load) && player.play.moves.length > 0;
    it.classList.toggle('later', Boolean(isPending) || player.isAltered || hasMovesUnderLoad);
  });
  return it;
}

/** Styles a leading step number such as "2/5". @type {(text: string) => (string | Element)[]} */
export const counted = text =>
  text
    .split(/^(\d+\/\d+ )/)
    .map((it, nth) => (nth % 2 ? h('span', { className: 'count' }, it) : it));

/**
 * All paragraphs lie on each other, so the longest one gives the height. The names in them are
 * marked, as they are in the picture.
 * @type {(player: Player) => HTMLElement}
 */
export function narration(player) {
  const box = h('div', { className: 'narration', 'aria-live': 'polite' }),
    own = h('p', { className: 'quiet' });
  let known = -1;
  player.listeners.push(() => {
    const { narration: all, step, film } = player;
    if (known !== all.length) {
      known = all.length;
      fill(
        box,
        all.map(({ text, code }, nth) =>
          h(
            'div',
            null,
            h(
              'p',
              null,
              h('span', { className: 'count' }, `${nth + 1}/${all.length} `),
              film.lesson
                .words(text)
                .split(namesIn(film))
                .map((it, at) => (at % 2 ? h('mark', null, it) : it)),
            ),
            code.length > 0 && h('pre', null, code.map(it => visible(it)).join('\n')),
          ),
        ),
        h('div', null, own),
      );
    }
    // A task can start before the first paragraph's steps, which its text already describes.
    const isBeforeStory = player.isInTask && Boolean(player.paragraph) && player.time <= film.begin;
    const status = player.engine ? changes(player) : 'Press Play to watch this recording.';
    set(own, 'textContent', isBeforeStory ? '' : status);
    // With another bug or setting, the steps are the same but their results may differ.
    const isOriginal = player.isAltered && !player.isOwn && !player.isAtEnd && !film.header.load;
    box.classList.toggle('original', isOriginal);
    const isTold = player.paragraph ? !isBeforeStory : isOriginal && player.time > film.begin;
    const shown = isTold ? step : all.length;
    [...box.children].forEach((it, nth) => set(it, 'className', nth === shown ? '' : 'later'));
  });
  return box;
}

/** Move syntax, and how to say it. @type {[RegExp, string][]} */
const PHRASES = [
  [/^start /, 'restart '],
  [/^cut (.*) \| (.*)/, 'cut $1 off from $2'],
  [/^heal$/, 'repair the network'],
  [/^lose (\w+) (\w+).*/, 'drop a message from $1 to $2'],
  [/^expire (\w+).* of (\w+)$/, "fire $2's $1 timer"],
  [/^skew (\w+) (.*)/, "shift $1's clock by $2"],
  [/^lie (\w+) (.*)/, 'make $1 lie ($2)'],
  [/^honest (\w+)/, 'make $1 honest'],
  [/^finish$/, 'heal and check'],
  [/(n\d+) (?=n\d)/g, '$1, '],
];

/** The reader's moves so far, in words: one for each instant. @type {(it: Player) => string[]} */
function movesInWords({ play: { moves }, time, film }) {
  const times = new Set(moves.map(([at]) => at).filter(at => at <= time + 1));
  /** @type {(move: string) => string} */
  const inWords = move => {
    const [, node, request = ''] = /^ask (\w+): (.*)/.exec(move) ?? [];
    const text = node
      ? `send “${visible(requestLabel(film, request) || request, 30)}” to ${node}`
      : PHRASES.reduce((it, [from, to]) => it.replace(from, to), move);
    return visible(film.lesson.say(`move ${move}`) ?? film.lesson.words(text), 60);
  };
  return [...times].map(at => {
    const all = moves.flatMap(([it, move]) => (it === at ? move : []));
    const isRewiring = all.length > 1 && all[0] === 'heal';
    return isRewiring ? 'change the partition' : all.map(inWords).join(' and ');
  });
}

/** @type {(player: Player) => string} */
export const lastMove = player => movesInWords(player).at(-1) ?? '';

/**
 * What a planted bug does, as a clause in the lesson's words.
 * @type {(player: Player, bug: string) => string}
 */
export function bugInWords({ piece, film }, bug) {
  const summary = piece.bugs.find(([name]) => name === bug)?.[1] ?? '';
  return film.lesson.say(`bug ${bug.split('/').at(-1)}`) ?? summary.replaceAll('`', '');
}

/** What stands in place of a narration. @type {(player: Player) => string} */
export function changes(player) {
  const { piece, bug, isOwn, isAltered } = player,
    made = movesInWords(player);
  const sentences = [];

  const aboutBug = bug ? `Now ${bugInWords(player, bug)}.` : 'The bug is off.';
  if (bug !== piece.plant) sentences.push(aboutBug);
  else if (isAltered) sentences.push('This run uses your settings.');

  const earlier = made.length > 2 ? '…; ' : '';
  if (isOwn) sentences.push(`Your moves: ${earlier}${made.slice(-2).join('; ')}`);
  return sentences.join(' ') || 'Press Play, then select a node to inject a fault.';
}

/** Whether the finding came before the reader's first move. @type {(it: Player) => boolean} */
const isOld = ({ finding, isOwn, isJudged, play }) =>
  Boolean(finding && isOwn && !isJudged && finding.at < play.moves[0][0]);

/** @type {(player: Player) => string} */
export function judgement(player) {
  const { film, finding, isJudged, isAtEnd, isAltered, isOwn, isTurnBased } = player;
  const summary = isJudged && film.header.load ? ` ${film.header.load.summary}.` : '';
  if (finding) {
    const lead = isOld(player) ? 'Before your moves:' : '✗';
    return `${lead} ${complaint(film, finding).replace(/\.$/, '')}.${summary}`;
  }
  if (player.isJudging) return 'Checking…';
  // A load figure need not set a limit, so an outage may have no finding. Its numbers say enough.
  if (summary) return summary.trim();
  if (isJudged) return '✓ The checker found nothing wrong.';
  // Some bugs do visible harm without breaking a guarantee, or before the checker can prove it.
  if (player.bug && player.bug !== player.piece.plant) return '';
  const isChanged = (isOwn && !isTurnBased) || (isAltered && isAtEnd);
  return isChanged ? 'The checker has found nothing wrong so far.' : '';
}

/** It is empty while there is nothing to say. @type {(player: Player) => HTMLElement} */
export function verdict(player) {
  const box = h('div', { className: 'verdict', role: 'status' });
  let shown = '';
  player.listeners.push(() => {
    const { error, finding } = player,
      words = error || judgement(player);
    const guess = outcome(player);
    if (words + guess === shown) return;
    shown = words + guess;
    fill(
      box,
      words &&
        h(
          'p',
          { className: error || (finding && !isOld(player)) ? 'bad' : '' },
          visible(words, 600),
          !error && finding && [' ', findingLink(finding.id, player.piece)],
        ),
      guess && h('p', null, guess),
    );
  });
  return box;
}

/**
 * In a story of a shop, the name of a finding only puzzles.
 * @type {(id: string, piece: Piece) => HTMLElement}
 */
function findingLink(id, piece) {
  const link = h(
    'a',
    null,
    piece.id.startsWith('figure/') ? 'What does this mean?' : visible(id, 60),
  );
  void engine()
    .findings()
    .then(pages => {
      if (Object.hasOwn(pages, id)) link.href = pages[id];
    });
  return link;
}
