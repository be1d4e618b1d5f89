/** Small random runs, for tests that compare a quick answer with a slow and plain one. */
import { linked } from '../../web/links.js';
import { readTrace } from '../../web/trace.js';
import { written } from './write.js';

/** Numbers below a bound; the same seed gives the same ones. */
export function numbers(seed) {
  let state = seed;
  return below => {
    state = (state + 0x6D2B79F5) | 0;
    const mixed = Math.imul(state ^ state >>> 15, 1 | state);
    const value = (mixed + Math.imul(mixed ^ mixed >>> 7, 61 | mixed)) ^ mixed;
    return Math.floor(((value ^ value >>> 14) >>> 0) / 2 ** 32 * below);
  };
}

/** A run of `count` events on up to five lanes: every kind of event, in any order that can be. */
export function anyRun(seed, count = 60) {
  const next = numbers(seed), lanes = 2 + next(4), events = [], messages = [], flying = [];
  const operations = [], texts = ['one', 'two leader per term', '7 1'], open = new Map();
  let at = 0;
  const add = event => events.push({ at, cause: -1, ...event }) - 1;
  while (events.length < count) {
    at += next(3) * 1e6;
    const lane = next(lanes), what = next(12);
    const before = events.findLastIndex(event => event.lane === lane);
    if (what < 4) {
      const to = next(lanes), message = messages.push({ label: next(3), body: `${next(9)}` }) - 1;
      const source = next(3) - 1;
      flying.push(add({ event: 'send', lane, cause: before, to, message, source }));
    } else if (what < 9 && flying.length) {
      const cause = flying[next(flying.length)], { lane: from, to, message } = events[cause];
      if (next(9)) flying.splice(flying.indexOf(cause), 1);
      if (what < 8) add({ event: 'deliver', lane: to, cause, from, message });
      else add({ event: 'drop', lane: from, cause, reason: next(4), to, message });
    } else if (what === 9) {
      const operation = open.get(lane);
      if (operation === undefined) {
        const request = `op ${next(9)}`;
        open.set(lane, operations.push({
          end: 2, process: lane, node: 0, invoked: at, completed: null, request, answer: '',
        }) - 1);
        add({ event: 'invoke', lane, operation: open.get(lane) });
      } else {
        Object.assign(operations[operation], { end: next(3), completed: at });
        add({ event: 'complete', lane, operation });
        open.delete(lane);
      }
    } else {
      const others = [
        { event: 'start' }, { event: 'crash', why: 0, lost: next(3) }, { event: 'pause' },
        { event: 'resume' }, { event: 'note', text: next(3) }, { event: 'role', text: next(2) },
        { event: 'agree', rule: 1, fact: 2 }, { event: 'timer_set', timer: 0, lasts: next(9) * 1e9 },
        { event: 'timer_fire', timer: 1 }, { event: 'sync', writes: 1 }, { event: 'violated', text: 1 },
        { event: 'fault_begin', injection: next(2), text: 0 }, { event: 'fault_end', injection: next(2) },
      ];
      add({ lane, cause: before, ...others[next(others.length)] });
    }
  }
  return {
    about: { findings: [{ id: 'X', sentence: 'x', operations: [0], events: [next(count)] }] },
    lanes: Array.from({ length: lanes }, (_, lane) => ({ name: `l${lane}`, kind: lane % 3 })),
    texts, labels: ['Put', 'Get', 'Heartbeat'], messages, operations, events,
  };
}

/** The same run as the page has it. */
export const opened = run => linked(readTrace(written(run)));
