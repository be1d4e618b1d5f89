/**
 * The data that the modules share. Only the type checker reads this file: browsers never load it.
 */

// The trace file.

interface Lane {
  name: string;
  /** NODE, CLIENT or SERVICE. */
  kind: number;
}

/**
 * One column per field. The meaning of `peer`, `ref` and `extra` depends on the kind:
 *
 * | kind                            | peer       | ref       | extra               |
 * |---------------------------------|------------|-----------|---------------------|
 * | send                            | receiver   | message   | source text or -1   |
 * | deliver                         | sender     | message   |                     |
 * | drop                            | receiver   | message   | reason              |
 * | duplicate                       | receiver   | message   |                     |
 * | timer_set                       |            | text      | nanoseconds         |
 * | invoke, complete                |            | operation |                     |
 * | sync, synced                    |            |           | writes              |
 * | crash                           |            | text      | lost writes         |
 * | fault_begin, fault_end          |            | injection | text (begin)        |
 * | agree                           |            | rule text | fact text           |
 * | timer_fire, note, role, ...     |            | text      |                     |
 */
interface Events {
  count: number;
  /** Nanoseconds since the start. */
  at: Float64Array;
  lane: Uint16Array;
  kind: Uint8Array;
  /** An earlier event, or -1. */
  cause: Int32Array;
  peer: Uint16Array;
  ref: Int32Array;
  extra: Float64Array;
}

interface Operations {
  count: number;
  /** 0 ok, 1 failed, 2 unknown. */
  end: Uint8Array;
  process: Int32Array;
  node: Int32Array;
  invoked: Float64Array;
  /** NaN if the run ended first. */
  completed: Float64Array;
  request: Texts;
  answer: Texts;
}

type Texts = import('./trace.js').Texts;

interface Finding {
  id: string;
  sentence: string;
  operations: number[];
  events: number[];
  proof?: any;
}

interface StoryLine {
  event: number;
  at_ns: number;
  sentence: string;
  source: string | null;
}

interface Fault {
  injection: number;
  text: string;
  begin: number | null;
  end: number | null;
  at_ns: number;
  lasts_ns: number;
  /** The links that deliver nothing, from lane to lane. */
  cut: [number, number][];
  /** The node that it affects, and the fault as a recipe has it. */
  lane: number | null;
  fault: any;
}

interface Clock {
  lane: number;
  at_ns: number;
  ahead_ns: number;
  rate_ppm: number;
}

interface About {
  program: string;
  digest: string;
  workload: string;
  seed: number | null;
  time: 'virtual' | 'real' | 'none';
  verdict: 'valid' | 'invalid' | 'unknown';
  findings: Finding[];
  undecided: string[];
  story: StoryLine[];
  faults: Fault[];
  clocks: Clock[];
}

interface Trace {
  about: About;
  lanes: Lane[];
  texts: Texts;
  /** The types of messages. */
  labels: Texts;
  messages: { count: number; label: Int32Array };
  operations: Operations;
  events: Events;
  bodies: import('./trace.js').Bodies;
  /** Whether the file has its end. */
  complete: boolean;
}

interface Chunk {
  tag: string;
  begin: number;
  /** Where its rows begin. */
  at: number;
  end: number;
  /** The number of its first row, and how many rows it has. */
  first: number;
  count: number;
}

// The connections between events.

/** The way of each message, in the order of sending. */
interface Flights {
  count: number;
  /** The event that sent it. */
  send: Int32Array;
  /** The event of its arrival or loss, or -1. */
  end: Int32Array;
  /** FLYING, ARRIVED or LOST. */
  fate: Uint8Array;
  /** For each block of flights, the last event at which one of them ends. */
  reach: Int32Array;
  /** Arrivals after the first. */
  copies: { flight: number; end: number }[];
  /** The flights that were lost. */
  lost: number[];
}

/** A period. `end` is the event that ends it, or the number of events. */
interface Span {
  begin: number;
  end: number;
  text: string;
}

/** `text` is the name with its epoch, such as `leader, term 3`. */
interface Role extends Span {
  name: string;
}

/** A crash or a pause. */
interface Gap extends Span {
  isPause: boolean;
  /** How many writes were lost. */
  lost: number;
}

/** A fault that does not show on the lane of its node. */
interface Trouble extends Span {
  /** The links that deliver nothing: `from to`. */
  cut: Set<string>;
}

interface Run {
  trace: Trace;
  flights: Flights;
  /** For each event its flight, or -1. */
  flightOf: Int32Array;
  /** For each operation its first and its last event, or -1. */
  invoked: Int32Array;
  completed: Int32Array;
  /** The operations, roles, crashes and pauses of each lane. */
  asked: number[][];
  roles: Role[][];
  gaps: Gap[][];
  /** In the order of their first appearance. */
  roleNames: string[];
  troubles: Trouble[];
  /** The events in which a rule was broken. */
  broken: number[];
}

// What is shown, and where.

/** A message to draw, or an event on one lane: then `flight` is -1. */
interface Item {
  event: number;
  flight: number;
  /** 0 is the most important. */
  rank: number;
  /** How many equal messages it stands for. */
  times: number;
}

/** Where each event of a story stands. `events` and `places` belong together. */
interface Columns {
  items: Item[];
  size: number;
  events: number[];
  places: number[];
  /** The beginning of each column, and its first and last event. */
  stops: { place: number; event: number; last: number }[];
}

interface Axis {
  kind: 'story' | 'order' | 'time';
  /** The whole run lies between `begin` and `end`. */
  begin: number;
  end: number;
  /** The smallest part that can fill the screen. */
  least: number;
  /** Never smaller for a later event. */
  place: (event: number) => number;
  /** The first event at this place or after it. */
  event: (place: number) => number;
  columns: Columns | null;
  /** For each lane the places of its operations, begin and end by turns: see `spansOf`. */
  spans: Float64Array[];
  /** Four numbers for each message: see `waysOf`. */
  ways: Float64Array | null;
}

/** The colour and the dashes of a line. */
interface Look {
  tone: string;
  dash: number[];
}

interface Looks extends Record<'request' | 'answer' | 'lost' | 'lie', Look> {
  /** The colour of a role, by the first word of its name. Other roles take turns. */
  roles: Record<string, string>;
  otherRoles: string[];
  /** The types of messages between nodes take these colours in turn, then with the next dashes. */
  tones: string[];
  dashes: number[][];
}

interface Tones {
  all: Tone[];
  of: (label: number) => Tone;
  hasLies: boolean;
}

/** The style of a type of message. */
interface Tone extends Look {
  label: number;
  count: number;
  isOfClient: boolean;
}

interface Row {
  lane: number;
  /** The middle of the bar, and half its height. */
  y: number;
  half: number;
  name: string;
  clock: string;
  /** Whether it stands for all clients without a row. */
  more: boolean;
  /** Whether it has several clients, one after another. */
  isShared: boolean;
}

interface Layout {
  /** From top to bottom. */
  rows: Row[];
  /** For each lane its row, or -1. */
  rowOf: Int16Array;
  /** For each fault the middle of its bar. */
  faults: number[];
  /** Where the picture begins, right of the names. */
  left: number;
  top: number;
  height: number;
  /** Whether latency and throughput stand above the rows. */
  hasCharts: boolean;
}

/** Where a run begins to differ from another one: the event, and the time in both runs. */
interface Mark {
  event: number;
  at_ns: number;
}

/** What to draw. */
interface View {
  run: Run;
  axis: Axis;
  lanes: number[];
  tones: Tones;
  /** The part of the axis. */
  from: number;
  to: number;
  width: number;
  /** The events of the story, from 1 on. */
  numbered: number[];
  /** The operations that the finding names. */
  wrong: Set<number>;
  /** The chosen event, or -1. */
  cursor: number;
  mark: Mark | null;
  /** Tells which events keep their colour; null if all do. */
  lit: ((event: number) => boolean) | null;
  /** The number of notes of the bands above. */
  noted?: number;
}

/** A picture in the making. */
interface Scene extends View {
  sheet: import('./sheet.js').Sheet;
  places: import('./places.js').Places;
  layout: Layout;
  left: number;
  right: number;
  /** The events in view. */
  first: number;
  last: number;
  /** Where an event and a place of the axis are on the screen. */
  x: (event: number) => number;
  at: (place: number) => number;
  spots: Spot[];
  notes: Note[];
  bars: Bar[];
  /** The number of places that the numbers and the chosen event take. */
  marked: number;
}

/** Where a pointer finds an event. */
interface Spot {
  x: number;
  y: number;
  event: number;
}

/** A text without room in the picture, which has its number instead. */
interface Note {
  number: number;
  text: string;
  event: number;
}

/** An operation whose text has no place yet. */
interface Bar {
  operation: number;
  x: number;
  y: number;
  width: number;
  isWrong: boolean;
  isShared: boolean;
}

/** A message on the screen: from its sender to its arrival, or to the end of its stub. */
interface Arrow {
  flight: number;
  times: number;
  rank: number;
  points: number[];
  isLost: boolean;
}

// Shapes. Colours are names from theme.css.

interface Stroke {
  stroke?: string;
  width?: number;
  dash?: number[];
}

/** Columns of pixels, with their strengths from 0 to 255. */
interface Strip {
  y: number;
  h: number;
  cells: Uint8Array;
  fill: string;
}

type Shape =
  | ({ op: 'rect'; x: number; y: number; w: number; h: number; r: number; fill?: string } & Stroke)
  /** Pairs of points. */
  | ({ op: 'lines'; points: number[] } & Stroke)
  /** Triangles. */
  | { op: 'areas'; points: number[]; fill: string }
  | ({ op: 'disc'; x: number; y: number; r: number; fill?: string } & Stroke)
  | {
    op: 'text'; x: number; y: number; text: string; fill: string; size: number; bold: boolean;
    anchor: 'start' | 'middle' | 'end';
  }
  | { op: 'shades'; x: number; y: number; strips: Strip[] };

interface Picture {
  shapes: Shape[];
  width: number;
  height: number;
}

/** The picture with what the page needs to know of it. */
interface Drawn extends Picture {
  layout: Layout;
  spots: Spot[];
  notes: Note[];
  /** How many messages are in view. */
  messages: number;
  isShaded: boolean;
  /** The parts of the axis, one below the other. */
  bands: { top: number; from: number; to: number }[];
}

type Palette = Record<string, string>;
type State = import('./state.js').State;

// Shapes of functions and arguments that occur often.

type Draw = (scene: Scene) => void;
type Test = (event: number) => boolean;
/** Where a text may be: x, y, and on which side of them: 1 right, -1 left, 0 around. */
type Near = [number, number, number][];
interface Ink {
  fill?: string;
  bold?: boolean;
}
/** What a part of the page is made of: the state, and the colours of the theme in use. */
type Part = (state: State, colours: () => Palette, name?: string) => HTMLElement;

// The states of the nodes, and the board that shows them.

type Sheet = import('./sheet.js').Sheet;

/** A shape of a node: see crates/base/core/src/shapes.rs. */
type NodeShape =
  | { kind: 'value'; text: string }
  | { kind: 'log'; first: number; entries: [number, string][]; committed: number }
  | { kind: 'tree'; blocks: [string, string, string][]; head: string; settled: string | null }
  | { kind: 'ring'; me: number; known: number[]; target: number | null }
  | { kind: 'table'; rows: [string, string][] }
  | { kind: 'clock'; counters: number[] }
  | { kind: 'votes'; voters: string[]; needed: number };

/** For each name, the part of each node. */
interface States {
  nodes: number;
  shape: Map<string, import('./states.js').Part<NodeShape>[]>;
  field: Map<string, import('./states.js').Part<string>[]>;
  timer: Map<string, import('./states.js').Part<string>[]>;
  /** From this event on, nothing is known. */
  end: number;
}

/** The shapes of all nodes that have one name. */
interface Column {
  name: string;
  kind: string;
  parts: import('./states.js').Part<NodeShape>[];
}

/** What is shown: the states after `event`. What has changed after the event `since` is marked. */
interface Moment {
  event: number;
  since: number;
  isDown: (node: number) => boolean;
  /** A figure has its own words for nodes and blocks. */
  words?: (text: string) => string;
}

/** A part of a picture with a fixed height. */
interface Block {
  height: number;
  draw: (sheet: Sheet, x: number, y: number, moment: Moment) => void;
}
