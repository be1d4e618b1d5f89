/** Draws one side's view of the network: who holds the stake, and what it has voted for. */
import { h } from '../../dom.js';
import { svg } from '../frame.js';
import { NAMES, RECENT_CHECKPOINTS, activeStake, isLeaking, voters } from './model.js';

/** @import { Chain, Checkpoint, Network } from './model.js' */

const WIDTH = 340;
const SPACING = 72;

/** Shares below two thirds read as 66% or less, and others as more. @param {number} share */
export const percent = share =>
  `${Math.max(Math.floor(share * 100 + 1e-9), share >= 2 / 3 ? 67 : 0)}%`;

/** @param {Network} network @param {number} side */
export function drawSide(network, side) {
  const chain = network.chains[side];
  return h('div', { className: 'side' },
    h('div', null,
      h('b', null, network.chains.length > 1 ? `Side ${side + 1}` : 'One network'),
      ` · ${Math.round(activeStake(chain.accounts))} ETH at stake`,
      isLeaking(network, chain) ? h('b', { className: 'leaking' }, ' · leaking') : null,
      drawStakes(chain, voters(network, side))),
    drawChain(chain, network.chains.length > 1 ? network.forkEpoch : Infinity, side));
}

/**
 * Voters come first, so the bar shows whether they reach two thirds.
 * @param {Chain} chain @param {boolean[]} voting
 */
function drawStakes({ accounts }, voting) {
  const total = activeStake(accounts) || 1;
  const order = [...NAMES.keys()].filter(index => !accounts[index].slashed)
    .sort((one, other) => Number(voting[other]) - Number(voting[one]));
  let end = 1;
  const bars = order.map(index => {
    const { stake } = accounts[index], width = (WIDTH - 2) * stake / total, x = end;
    end += width;
    return svg('g', { class: voting[index] ? 'voting' : 'absent' },
      svg('rect', { x, y: 6, width, height: 38, rx: 4 }),
      width > 12 ? svg('text', { x: x + width / 2, y: 22, class: 'name' }, NAMES[index]) : null,
      width > 24 ? svg('text', { x: x + width / 2, y: 38 }, stake.toFixed(0)) : null);
  });
  const label = `${percent(activeStake(accounts.filter((_, it) => voting[it])) / total)} voting`;
  const quorum = WIDTH * 2 / 3;
  return svg('svg', { viewBox: `0 0 ${WIDTH} 68`, role: 'img', 'aria-label': label },
    bars,
    svg('path', { d: `M${quorum} 42l6 11h-12z` }),
    svg('text', { x: quorum, y: 65 }, 'two thirds'),
    svg('text', { x: 0, y: 65, class: 'start' }, label));
}

/** @param {Chain} chain @param {number} forkEpoch @param {number} side */
function drawChain({ finalized, justified, recent }, forkEpoch, side) {
  const shown = [...new Set([finalized, justified, ...recent.toReversed()])]
    .slice(0, RECENT_CHECKPOINTS).sort((one, other) => one.epoch - other.epoch);
  const x = (/** @type {number} */ index) => 30 + index * SPACING;
  const checkpoints = shown.map((checkpoint, index) => {
    const { epoch } = checkpoint, isFinal = epoch <= finalized.epoch;
    const source = shown.findIndex(it => it.epoch === checkpoint.source);
    const isGap = shown[index + 1]?.epoch > epoch + 1;
    const tag = checkpoint === finalized ? 'finalized' : checkpoint === justified ? 'safe' : '';
    return [
      svg('path', { d: `M${x(index)} 64h${SPACING}`, class: isGap ? 'blocks gap' : 'blocks' }),
      source >= 0 && source < index ? drawVote(x(source), x(index), checkpoint) : null,
      svg('g', { class: isFinal ? 'final' : checkpoint.justified ? 'justified' : 'absent' },
        svg('rect', { x: x(index) - 27, y: 49, width: 54, height: 30 }),
        svg('text', { x: x(index), y: 69 }, `${epoch}${epoch > forkEpoch ? 'ab'[side] : ''}`)),
      svg('text', { x: x(index), y: 95 }, tag),
    ];
  });
  const label = `Checkpoint ${finalized.epoch} is final, and ${justified.epoch} is justified`;
  return svg('svg', { viewBox: `0 0 ${WIDTH} 100`, role: 'img', 'aria-label': label },
    checkpoints.flat(),
    svg('circle', { cx: x(shown.length), cy: 64, r: 6 }),
    svg('text', { x: x(shown.length), y: 95 }, 'latest'));
}

/** @param {number} from @param {number} to @param {Checkpoint} target */
function drawVote(from, to, { share, justified }) {
  const top = 26 - (to - from) / 7, start = from + 25, end = to - 12;
  return svg('g', { class: justified ? 'vote' : 'vote short' },
    svg('path', { class: 'arc', d: `M${start} 49C${start} ${top} ${end} ${top} ${end} 42` }),
    svg('path', { d: `M${end} 49l-5 -9h10z` }),
    svg('text', { x: to + 6, y: 24 }, percent(share)));
}
