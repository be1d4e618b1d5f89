/** Works out what became of each write: whether it's waiting, saved, or saved and then lost. */

/** @typedef {Extract<NodeShape, { kind: 'log' }>} Log */
/** @typedef {{ event: number, index: number, term: number, text: string }} Commit */

/**
 * Every entry that any node ever committed, in the order of the first commits.
 * @type {(film: Film, name: string) => Commit[]}
 */
export function commits({ states }, name) {
  /** @type {Map<string, Commit>} */
  const all = new Map();
  for (const { events, values } of states.shape.get(name) ?? []) {
    values.forEach((log, nth) => {
      if (log?.kind !== 'log') return;
      log.entries.slice(0, log.committed - log.first + 1).forEach(([term, text], offset) => {
        const index = log.first + offset,
          key = `${index} ${text}`;
        const event = Math.min(events[nth], all.get(key)?.event ?? Infinity);
        all.set(key, { event, index, term, text });
      });
    });
  }
  return [...all.values()].sort((a, b) => a.event - b.event);
}

/**
 * The writes so far, each with its fate. With a log, a write is lost if it was committed and another
 * entry was then committed in its place, provided that this is from a later term or that no log has
 * the write any more. Without a log, the latest confirmed write is lost if no node stores it.
 * @type {(film: Film, name: string, committed: Commit[], now: Now) =>
 * { call: Call, value: string, fate: string }[]}
 */
export function writes({ calls, states, lesson }, name, committed, { time, event }) {
  const all = calls.filter(it => it.begin <= time && it.asked.startsWith('write '));
  const latest = all.findLast(it => it.end <= time && it.outcome === 'ok');
  const shapes = (states.shape.get(name) ?? []).map(part => part.at(event));
  const tables = shapes.flatMap(it => (it?.kind === 'table' ? [it.rows.map(row => row.join('='))] : []));
  const logged = shapes.flatMap(it => (it?.kind === 'log' ? it.entries.map(([, text]) => text) : []));

  /** @type {(own: Commit, other: Commit) => boolean} */
  const isReplacedBy = (own, other) => {
    const tookItsPlace = other.index === own.index && other.event > own.event;
    return tookItsPlace && (other.term > own.term || !logged.includes(own.text));
  };
  return all.map(call => {
    const text = call.asked.slice('write '.length),
      [, number] = text.split('=');
    const own = committed.find(it => it.text === text);
    const isLost = own
      ? committed.some(other => isReplacedBy(own, other))
      : call === latest && tables.length > 0 && !tables.flat().includes(text);
    const unknown = own ? 'committed' : 'unconfirmed';
    const outcome = { ok: 'saved', failed: 'rejected', unknown }[call.outcome];
    const fate = isLost ? `${outcome}, then LOST` : call.end > time ? 'waiting' : outcome;
    return { call, value: lesson.names.get(number) ?? number, fate };
  });
}
