/**
 * Runs the script on its standard input with the tour's nodes, and prints the rows that
 * guide/recorder/cases.py reads.
 */
import { readFileSync } from 'node:fs';
import { nameOf, readFilm } from '../../web/stage/film.js';
import { lines } from '../../web/stage/views/sequence-rows.js';
import { headlessEngine } from './headless.js';

/** A message that takes this many times its usual latency gets a row for its arrival too. */
const SLOW = 3;

const script = readFileSync(0, 'utf8');
const header = name => new RegExp(`^${name}: (.+)`, 'm').exec(script)?.[1];
const node = [header('node'), header('plant')].filter(Boolean).join('/');
const source = { script: script.replace(/^plant: .*\n/m, '') };
const film = readFilm(await headlessEngine().film({ node, source }, null, { moves: [] }));
const shapes = film.lesson.views.find(view => view.name === 'sequence')?.args ?? [];

function rowsOf({ event, from, to, text, fill, flight, call, isAnswer, isLost }) {
  if (!to) {
    const isFault = ['bad-band', 'grid'].includes(fill);
    const subject = isFault && !call ? `${from} ` : '';
    return [[event, { kind: isFault ? 'fault' : 'note', from, text: subject + text }]];
  }
  const row = { kind: isAnswer ? 'answer' : 'call', from, to, text, ...(isLost && { isLost }) };
  const isSlow =
    flight && !isLost && flight.last >= 0 && flight.ends - flight.sent > SLOW * film.beat;
  const arrival = { kind: 'wait', from: to, text: `“${text}” arrives only now` };
  return isSlow
    ? [
        [event, row],
        [flight.last, arrival],
      ]
    : [[event, row]];
}

const events = lines(film, shapes)
  .flatMap(rowsOf)
  .sort(([left], [right]) => left - right);
const rows = events.map(([, row]) => row);
const nodes = Array.from({ length: film.states.nodes }, (_, index) => nameOf(film, index));
const named = [...film.lesson.names.values()];
const people = film.calls.map(call => call.who);
const findings = film.run.trace.about.findings.map(
  ({ id, sentence }) => `finding ${id}: ${sentence}`,
);
console.log(
  JSON.stringify({ lanes: [...new Set([...named, ...people, ...nodes])], rows, findings }),
);
