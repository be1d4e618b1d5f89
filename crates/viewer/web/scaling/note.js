/** Writes a design and its result as a Markdown note for the learner's portfolio. */
import { withStars } from './borrowed.js';
import { dollars } from './numbers.js';
import { chosenIndex } from './tiers.js';

/** @type {(controls: Scaling.Control[], board: Scaling.Board) => string[][]} */
export const settings = (controls, { design, disabled }) =>
  controls
    .filter(control => !disabled[control.id])
    .map(control => [control.label, control.options[chosenIndex(control, design)].label]);

/**
 * @type {(game: import('./game.js').Game, assessment: Scaling.Assessment, reasoning: string) =>
 * string}
 */
export function designNote(game, assessment, reasoning) {
  const { catalog, level, controls } = game;
  const { board, failure, measurements, badDays } = assessment;
  const stars = game.starsFor(assessment, badDays.every(({ won }) => won));
  const days = badDays.map((report, position) =>
    [level.badDays[position].title, report.failure?.headline ?? 'Survived']);
  const blocks = [
    `# ${level.title}`,
    level.brief,
    `Design code: \`${board.code}\``,
    `Game model: ${catalog.model}`,
    '## Design',
    table(['Setting', 'Choice'], settings(controls, board)),
    '## Measurements',
    table(['Measurement', 'Value'], [
      ['Result', failure ? failure.headline : `Won ${withStars(game, stars)}`],
      ['Budget used', `${dollars(board.cost)} of ${dollars(level.budget)} a month`],
      ...measurements,
    ]),
    ...(days.length ? ['## Bad days', table(['Bad day', 'Result'], days)] : []),
    '## Reasoning',
    reasoning,
  ];
  return `${blocks.join('\n\n').trim()}\n`;
}

/** @type {(header: string[], rows: string[][]) => string} */
const table = (header, rows) =>
  [header, ['---', '---'], ...rows]
    .map(cells => `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');
