/** Reads the copies of a shard, and a customer's requests, from a run of the resharding node. */
import { body } from '../film.js';

/**
 * `lost` is a deleted copy that was newer than the one that moved on.
 * @typedef {{ state: 'serving' | 'kept' | 'lost' | 'absent', value?: string }} Copy
 * @typedef {{ id: string, shard: number, written?: string, request: Flight,
 * response?: Flight }} Exchange
 * @typedef {{ event: number, node: number } & ({ kind: 'send', move: Flight }
 * | { kind: 'serve', exchange: Exchange } | { kind: 'delete', copy: Copy })} Step
 */

/** @type {(film: Film, flight: Flight, pattern: RegExp) => string | undefined} */
const field = (film, flight, pattern) => pattern.exec(body(film, flight))?.[1];

/** @type {(film: Film, flight: Flight) => string} */
const requestId = (film, flight) => field(film, flight, /RequestId \{([^}]*)\}/) ?? '';

/** The value in a write or a response. @type {(film: Film, it: Flight) => string | undefined} */
export const valueIn = (film, flight) => field(film, flight, /value: (\d+)/);

/** @type {(film: Film, move: Flight) => { shard: number, value?: string }} */
export const cargo = (film, move) => ({
  shard: Number(field(film, move, /shard: (\d+)/)),
  value: field(film, move, /values: \{\d+: (\d+)/),
});

/**
 * Each request that the gateway has forwarded, with the first response that reaches it. These
 * figures have one key per shard, with the shard's number.
 * @type {(film: Film) => Exchange[]}
 */
export function exchanges(film) {
  /** @type {Map<string, Exchange>} */
  const all = new Map();

  for (const flight of film.flights) {
    const id = requestId(film, flight);
    const known = all.get(id);

    if (flight.label === 'ClientRequest' && !known) {
      const shard = Number(field(film, flight, /key: (\d+)/));
      all.set(id, { id, shard, written: valueIn(film, flight), request: flight });
    }
    if (flight.label === 'ClientResponse' && known && !flight.isLost) known.response ??= flight;
  }
  return [...all.values()];
}

/**
 * Follows what each server holds of a shard. A server only shows which shards it has, so the
 * value comes from the transfers that it installed and the writes that it confirmed.
 * @type {(film: Film, node: number, shard: number) => (event: number) => Copy}
 */
export function copyOf(film, node, shard) {
  /** @type {(name: string, event: number) => boolean} */
  const lists = (name, event) => {
    const part = film.states.shape.get(name)?.[node];
    // A server that is down shows nothing, but its disk is as it was.
    const shape = part?.values.slice(0, part.last(event) + 1).findLast(Boolean);
    return shape?.kind === 'value' && JSON.parse(shape.text).includes(shard);
  };

  const moves = film.flights.filter(it => it.label === 'Move' && cargo(film, it).shard === shard);
  const installs = moves
    .filter(({ to, last, isLost }) => to === node && last >= 0 && !isLost)
    .filter(({ last }) => !lists('serves', last - 1))
    .map(move => ({ event: move.last, value: cargo(film, move).value }));
  const changes = [...installs, ...writesAt(film, node, shard)].sort((a, b) => a.event - b.event);

  return event => {
    const change = changes.findLast(it => it.event <= event);
    const value = change?.value;
    if (lists('serves', event)) return { state: 'serving', value };
    if (lists('hands over', event)) return { state: 'kept', value };

    const installed = installs.findLast(it => it.event <= event)?.event ?? -1;
    const delivered = moves.find(it => it.from === node && !it.isLost && it.first > installed);
    const isLost = delivered && delivered.first <= event && cargo(film, delivered).value !== value;
    return isLost ? { state: 'lost', value } : { state: 'absent' };
  };
}

/** @type {(film: Film, node: number, shard: number) => { event: number, value?: string }[]} */
function writesAt(film, node, shard) {
  const writes = exchanges(film).filter(it => it.shard === shard && it.written);

  return writes.flatMap(write => {
    const response = decisiveResponse(film, write);
    return response?.from === node ? { event: response.first, value: write.written } : [];
  });
}

/**
 * A write takes effect with its first response, even if that is lost. Later ones only repeat it.
 * @type {(film: Film, exchange: Exchange) => Flight | undefined}
 */
function decisiveResponse(film, { id, written, response }) {
  if (!written) return response;
  return film.flights.find(it => it.label === 'ClientResponse' && requestId(film, it) === id);
}

/**
 * What the servers do after the figure's setup, in order: send the shard, serve a request, or
 * delete their copy.
 * @type {(film: Film, nodes: number[], shard: number) => Step[]}
 */
export function stepsOf(film, nodes, shard) {
  /** @type {Step[]} */
  const steps = film.flights
    .filter(it => it.label === 'Move' && cargo(film, it).shard === shard)
    .map(move => ({ kind: 'send', event: move.first, node: move.from, move }));

  for (const exchange of exchanges(film)) {
    const response = decisiveResponse(film, exchange);
    if (!response) continue;
    steps.push({ kind: 'serve', event: response.first, node: response.from, exchange });
  }

  for (const node of nodes) {
    const copyAt = copyOf(film, node, shard);

    for (const event of film.states.shape.get('hands over')?.[node].events ?? []) {
      const copy = copyAt(event);
      const wasKept = copyAt(event - 1).state === 'kept';
      const isGone = copy.state === 'lost' || copy.state === 'absent';
      if (wasKept && isGone) steps.push({ kind: 'delete', event, node, copy });
    }
  }

  return steps
    .filter(({ event }) => film.run.trace.events.at[event] >= film.begin)
    .sort((a, b) => a.event - b.event);
}
