/**
 * What the page shows: the part of the run, the chosen event, the events in the list. All parts of
 * the page read it, and only its methods change it.
 */
import { future, isOfNetwork, past } from './causality.js';
import { COLUMN, orderAxis, storyAxis, timeAxis } from './axis.js';
import { isHistory, lowerBound } from './links.js';
import { lanesOf, named } from './story.js';
import { search } from './search.js';
import { tones } from './tones.js';
import { CLIENT } from './trace.js';
import { sentence } from './words.js';

/** @typedef {'off' | 'past' | 'future'} Cone */

/** The least number of columns of a story. */
const COLUMNS = 14;
/** Of more clients than this, only those that a finding names have a row. */
const CLIENTS = 12;

/** How many events of a finding without a story get a number. */
const LINES = 9;

/**
 * The story of a finding. The judge has written one for the first finding only. For another
 * finding, the story consists of the events that the finding names.
 * @type {(run: Run, finding: number) => StoryLine[]}
 */
function lines(run, finding) {
  const { about: { story }, events } = run.trace;
  const known = story.filter(({ event }) => event >= 0 && event < events.count);
  if (!finding && known.length) return known;
  return named(run, finding).slice(0, LINES).map(event =>
    ({ event, at_ns: events.at[event], sentence: sentence(run, event), source: null }));
}

export class State {
  /** @type {Axis} */
  axis;
  from = 0;
  to = 1;
  /** The chosen event, or -1. */
  cursor = -1;
  /** Where the run begins to differ from another one. @type {Mark | null} */
  mark = null;
  /**
   * Goes to the next step, or back, while the user steps through a run.
   * @type {((way: 1 | -1) => void) | null}
   */
  go = null;
  /** What can be done with the chosen event. @type {HTMLElement | null} */
  actions = null;
  /** @type {Cone} */
  cone = 'off';
  /** What led to the chosen event, or what followed, by lane.
   * @type {{ run: Run, cursor: number, cone: Cone, edge: Int32Array } | null} */
  cut = null;
  query = '';
  /** @type {number[] | null} */
  hits = null;
  /** The found events as flags, and their messages as flags.
   * @type {{ events: Uint8Array, flights: Uint8Array } | null} */
  found = null;
  width = 0;
  /** @type {(() => void)[]} */
  listeners = [];
  isQueued = false;

  /** @param {Run} run @param {(draw: () => void) => void} soon */
  constructor(run, soon = draw => { requestAnimationFrame(draw); }) {
    this.run = run;
    this.soon = soon;
    this.tones = tones(run);
    this.finding = 0;
    this.story = lines(run, 0);
    this.wrong = new Set(run.trace.about.findings[0]?.operations);
    const hasSteps = run.trace.about.time === 'none' && !isHistory(run.trace);
    this.axis = hasSteps ? orderAxis(run) : timeAxis(run);
    this.fit();
  }

  /** Draws everything anew, once per frame. */
  changed() {
    if (this.isQueued) return;
    this.isQueued = true;
    this.soon(() => {
      this.isQueued = false;
      for (const listener of this.listeners) listener();
    });
  }

  /** The lanes to show. */
  get lanes() {
    if (this.axis.columns) return lanesOf(this.run, this.axis.columns.items);
    const { lanes, events } = this.run.trace;
    const clients = lanes.filter(({ kind }) => kind === CLIENT).length;
    const named = new Set([...this.wrong].map(id => events.lane[this.run.invoked[id]]));
    return lanes.flatMap(({ kind }, lane) =>
      kind !== CLIENT || clients <= CLIENTS || named.has(lane) ? [lane] : []);
  }

  /** The events of the list; null stands for all. @returns {number[] | null} */
  get rows() {
    return this.hits ?? this.axis.columns?.events ?? null;
  }

  /** Tells which events keep their colour; null if all do. @returns {Test | null} */
  get lit() {
    const { cursor, cone, found, run: { flightOf, trace: { events: { lane, kind } } } } = this;
    if (cursor < 0 || cone === 'off') {
      return found && (id => found.events[id] > 0 || found.flights[flightOf[id]] > 0);
    }
    const { run } = this, known = this.cut, isKnown = known?.run === run && known.cursor === cursor
      && known.cone === cone;
    // Kept until another event is chosen, because this takes a while in a long run.
    const { edge } = this.cut = isKnown ? known
      : { run, cursor, cone, edge: (cone === 'past' ? past : future)(run, cursor) };
    return id => !isOfNetwork(kind[id])
      && (cone === 'past' ? id <= edge[lane[id]] : id >= edge[lane[id]]);
  }

  /** The width of the picture is known, or has changed. @param {number} width */
  resize(width) {
    if (width === this.width) return;
    const isFirst = !this.width;
    this.width = width;
    // A history is shown as a whole at first.
    if (isFirst ? !isHistory(this.run.trace) : this.axis.kind === 'story') this.use('story');
    this.changed();
  }

  /** The events of the story, by their numbers from 1 on. */
  get numbered() {
    return this.story.map(({ event }) => event);
  }

  /** Shows the story of another finding. @param {number} finding */
  explain(finding) {
    this.finding = finding;
    this.story = lines(this.run, finding);
    this.wrong = new Set(this.run.trace.about.findings[finding]?.operations);
    this.use('story');
  }

  /** Shows more or less of the run, up to this event. @param {Run} run @param {number} event */
  show(run, event) {
    [this.run, this.cursor, this.hits, this.found] = [run, event, null, null];
    this.story = lines(run, 0);
    this.wrong = new Set(run.trace.about.findings[0]?.operations);
    this.use(this.axis.kind === 'time' ? 'time' : 'order');
  }

  /** Spreads the run in another way. @param {Axis['kind']} kind */
  use(kind) {
    const centre = this.axis.event((this.from + this.to) / 2), { run } = this;
    const story = kind === 'story' ? storyAxis(run, this.finding, new Set(this.numbered),
      Math.max(COLUMNS, this.width / COLUMN)) : null;
    if (kind === 'story' && !story && this.axis.kind !== 'story') return;
    this.axis = story ?? (kind === 'order' ? orderAxis(run) : timeAxis(run));
    this.fit();
    const most = this.width / COLUMN;
    if (kind === 'order' && this.to - this.from > most) {
      this.to = this.from + most;
      this.centre(this.cursor < 0 ? centre : this.cursor);
    }
    this.changed();
  }

  /** Shows the whole run. */
  fit() {
    this.look(this.axis.begin, this.axis.end);
  }

  /** Shows a part of the axis, as far as there is one. @param {number} from @param {number} to */
  look(from, to) {
    const { begin, end, least } = this.axis;
    const size = Math.min(end - begin, Math.max(least, to - from));
    this.from = Math.min(Math.max(begin, (from + to - size) / 2), end - size);
    this.to = this.from + size;
    this.changed();
  }

  /** @param {number} factor more than 1 shows less @param {number} [at] a place that stays */
  zoom(factor, at) {
    const { from, to, cursor, axis } = this, chosen = cursor < 0 ? NaN : axis.place(cursor);
    const still = at ?? (chosen > from && chosen < to ? chosen : (from + to) / 2);
    // Near the limit, the place must stay, too.
    const least = Math.max(1 / factor, axis.least / (to - from));
    this.look(still - (still - from) * least, still + (to - still) * least);
  }

  /** Moves by a part of what is shown. @param {number} part */
  pan(part) {
    const by = (this.to - this.from) * part;
    this.look(this.from + by, this.to + by);
  }

  /** @param {number} event */
  centre(event) {
    const half = (this.to - this.from) / 2, at = this.axis.place(event);
    this.look(at - half, at + half);
  }

  /** Chooses an event, and brings it into view. @param {number} event */
  select = event => {
    const { events } = this.run.trace;
    if (!(event >= 0 && event < events.count)) return;
    this.cursor = event;
    const shown = this.axis.columns?.events;
    if (shown && !shown.includes(event) && !isOfNetwork(events.kind[event])) this.use('order');
    const at = this.axis.place(event), margin = (this.to - this.from) / 20;
    if (at < this.from + margin / 2 || at > this.to - margin / 2) this.centre(event);
    this.changed();
  };

  /** Chooses an event, wherever it is; -1 for none. @param {number} event */
  choose(event) {
    this.cursor = event;
    this.changed();
  }

  /** Goes from the sending of a message to its end, or back. */
  follow() {
    const { cursor, run: { flights, flightOf } } = this, flight = flightOf[cursor] ?? -1;
    if (flight < 0) return;
    const end = flights.end[flight], send = flights.send[flight];
    this.select(cursor === send && end >= 0 ? end : send);
  }

  /**
   * Chooses the next event of the list, or the one before.
   * @param {1 | -1} way @param {((event: number) => boolean)} [fits]
   */
  step(way, fits = () => true) {
    const { rows, cursor, run: { trace: { events: { count } } } } = this;
    const all = rows?.length ?? count;
    let at = rows ? lowerBound(rows, all, cursor) : cursor;
    if (way < 0 || (rows?.[at] ?? at) === cursor) at += way;
    if (cursor < 0) at = way > 0 ? 0 : all - 1;
    for (; at >= 0 && at < all; at += way) {
      const event = rows?.[at] ?? at;
      if (fits(event)) return this.select(event);
    }
  }

  /** Lists the events that fit; all for an empty text. @param {string} query */
  find(query) {
    this.query = query.trim();
    this.hits = this.query ? search(this.run, this.query) : null;
    const { trace: { events }, flights, flightOf } = this.run;
    this.found = this.hits && {
      events: new Uint8Array(events.count), flights: new Uint8Array(flights.count),
    };
    for (const id of this.hits ?? []) {
      if (this.found) this.found.events[id] = this.found.flights[flightOf[id]] = 1;
    }
    this.changed();
  }

  /** Shows what led to the chosen event, then what it led to, then everything. */
  turnCone() {
    this.cone = this.cone === 'off' ? 'past' : this.cone === 'past' ? 'future' : 'off';
    this.changed();
  }
}
