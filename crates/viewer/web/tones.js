/**
 * One style for each type of message: its colour and its dashes. Messages of clients have a colour
 * of their own, and answers to them are dashed.
 */
import { CLIENT } from './trace.js';

const COLOURS = ['blue', 'green', 'plum', 'cyan'];
const DASHES = [[], [7, 4], [2, 3], [9, 3, 2, 3]];

/**
 * The style of each type, the most frequent types first. `of` finds it by the number of the type.
 * @type {(run: Run) => { all: Tone[], of: (label: number) => Tone }}
 */
export function tones({ flights, trace: { events, messages, lanes, labels } }) {
  const { lane, peer, ref } = events;
  const isClient = Uint8Array.from(lanes, ({ kind }) => Number(kind === CLIENT));
  const counts = new Int32Array(labels.count * 3);
  for (let flight = 0; flight < flights.count; flight++) {
    const send = flights.send[flight];
    const way = isClient[lane[send]] ? 1 : isClient[peer[send]] ? 2 : 0;
    counts[messages.label[ref[send]] * 3 + way]++;
  }
  /** @type {Tone[]} */
  const all = [];
  for (let label = 0; label < labels.count; label++) {
    const [own, asked, answered] = counts.subarray(label * 3, label * 3 + 3);
    const count = own + asked + answered;
    if (!count) continue;
    const isOfClient = asked + answered > own;
    all.push({ label, tone: 'amber', dash: answered > asked ? DASHES[1] : [], count, isOfClient });
  }
  all.sort((a, b) => Number(a.isOfClient) - Number(b.isOfClient) || b.count - a.count);
  all.forEach((style, at) => {
    if (style.isOfClient) return;
    style.tone = COLOURS[at % COLOURS.length];
    style.dash = DASHES[Math.floor(at / COLOURS.length) % DASHES.length];
  });
  const byLabel = new Map(all.map(style => [style.label, style]));
  const unknown = { label: -1, tone: 'edge', dash: [], count: 0, isOfClient: false };
  return { all, of: label => byLabel.get(label) ?? unknown };
}
