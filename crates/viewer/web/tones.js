/**
 * One style for each type of message: its colour and its dashes. Messages of clients have a colour
 * of their own, and answers to them are dashed.
 */
import { isLie } from './links.js';
import { LOOKS } from './looks.js';
import { CLIENT } from './trace.js';

/**
 * The style of each type, the most frequent types first. `of` finds it by the number of the type.
 * @type {(run: Run) => Tones}
 */
export function tones({ flights, trace }) {
  const { events: { lane, peer, ref }, messages, lanes, labels } = trace;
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
    all.push({ label, ...answered > asked ? LOOKS.answer : LOOKS.request, count, isOfClient });
  }
  all.sort((a, b) => Number(a.isOfClient) - Number(b.isOfClient) || b.count - a.count);
  all.forEach((style, at) => {
    if (style.isOfClient) return;
    style.tone = LOOKS.tones[at % LOOKS.tones.length];
    style.dash = LOOKS.dashes[Math.floor(at / LOOKS.tones.length) % LOOKS.dashes.length];
  });
  const byLabel = new Map(all.map(style => [style.label, style]));
  const unknown = { label: -1, tone: 'edge', dash: [], count: 0, isOfClient: false };
  const hasLies = flights.send.some(send => isLie(trace, send));
  return { all, hasLies, of: label => byLabel.get(label) ?? unknown };
}
