/** The data that the modules of the stage share. Times are nanoseconds. */

type Player = import('./player.js').Player;
type Choice = import('./actions.js').Choice;
type Gestures = import('./gestures.js').Gestures;

/** Something that the stage can play: see crates/viewer/src/pieces.rs. */
interface Piece {
  id: string;
  title: string;
  node: string;
  bugs: [name: string, summary: string, diff: Diff][];
  plant: string | null;
  source: unknown;
  /** A model need not answer every request. */
  is_model?: boolean;
  /** The prebuilt modules for the node and for each bug, if there are any. */
  modules?: Record<string, string>;
}

/** The lines that a planted bug changes. */
interface Diff {
  file: string;
  hunks: DiffLine[][];
}
type DiffLine = [sign: ' ' | '-' | '+', text: string];

/** What the reader has done. A link carries it. */
interface Play {
  moves: [at: number, text: string][];
  until: number;
  loss?: number;
  latency?: number;
  quorum?: number;
  /** The values of the script's own sliders, where they differ from the script. */
  set?: Record<string, number>;
  fields?: boolean;
  unjudged?: boolean;
}

/** Finds pieces, and makes their films. */
interface Engine {
  /** Whether a film costs nothing but a download. */
  isInPage: boolean;
  list: () => Promise<[id: string, title: string][]>;
  piece: (id: string) => Promise<Piece>;
  film: (piece: Piece, bug: string | null, play: Play) => Promise<ArrayBuffer>;
  /** Makes a film in a worker, for a piece that has modules. A newer order cancels it. */
  later?: (piece: Piece, bug: string | null, play: Play) => Promise<ArrayBuffer | null>;
  /** The address of the manual's section on each finding. */
  findings: () => Promise<Record<string, string>>;
  /** The address of a page of the guide. */
  chapter: (name: string) => string;
  /** A self-contained page into which a win or a design can be saved. */
  shareablePage?: () => Promise<string>;
}

/** The header of a film: see crates/simulator/runner/src/stage.rs. */
interface Header {
  end: number;
  /** Whether the run was only stopped at its end. */
  goes_on?: boolean;
  /** The node that ran, with its planted bug, such as `resharding/two-owners`. */
  node?: string;
  /** The time at which the script ends. */
  told?: number;
  moved?: number | null;
  /** The time at which all faults end. */
  calm_from?: number;
  /** A run of the explorer has none. */
  latency?: number;
  has_clocks?: boolean;
  can_lie?: boolean;
  paragraphs?: [at: number, text: string][];
  quiet?: [from: number, to: number][];
  hidden?: string[];
  /** The finding that the script announces. */
  finds?: string | null;
  requests: [words: string, text: string][];
  parts?: { name: string; nodes: number[]; is_asked: boolean }[] | null;
  sliders?: Slider[];
  load?: Load;
  /** Under a load, the time of the first finding. */
  found_at?: number | null;
  /** The names of a recording's lanes. */
  names?: string[];
  script: {
    title: string; nodes: number; loss: number; latency: number; quorum: number | null;
    show: string[]; hide: string[]; still: number | null; lesson?: [string, string][];
  };
}

/** A number that the reader can change. The unit `switch` means on or off. */
interface Slider {
  label: string;
  name: string;
  min: number;
  max: number;
  step: number;
  usual: number;
  unit: string;
}

/** What was measured in a run under load: see crates/simulator/runner/src/stage/measured.rs. */
interface Load {
  chart: LoadChart;
  /** The end of each row. */
  rows: number[];
  /** Each node has a value for each row, or none at all. */
  meters: { name: string; is_counter: boolean; values: number[][] }[];
  summary: string;
}

/** A message between two nodes. It is drawn from `sent` to `gone`. */
interface Flight {
  from: number;
  to: number;
  label: string;
  /** Its content, in the words of the lesson. */
  text: string;
  message: number;
  /** The event of its sending, and that of its arrival or loss, or -1. */
  first: number;
  last: number;
  sent: number;
  /** The time of its arrival or loss, or Infinity. */
  ends: number;
  gone: number;
  isLost: boolean;
  isLie: boolean;
  isHidden: boolean;
}

interface Paragraph {
  from: number;
  to: number;
  text: string;
  /** Lines of a program. */
  code: string[];
}

interface Film {
  header: Header;
  run: Run;
  states: States;
  /** Whether it is a run of the explorer, whose times only count steps. */
  isStepped: boolean;
  /** The usual time of a message. */
  beat: number;
  flights: Flight[];
  paragraphs: Paragraph[];
  /** For each node and timer, the events that set it. */
  armed: Map<string, number[]>;
  /** The findings, in the order of the times at which they are certain. */
  findings: (Finding & { at: number })[];
  /** The first of them. */
  finding: Film['findings'][number] | null;
  /** The value of each of the script's sliders in this run. */
  sliders: Map<string, number>;
  lesson: Lesson;
  calls: Call[];
  /** The time of the first paragraph. What comes before it only sets the scene. */
  begin: number;
}

/** How a figure is drawn and told, and what it asks of the reader: see lesson.js. */
interface Lesson {
  views: { name: string; args: string[] }[];
  /** `reveal` is the number of the step at whose end the reader has seen the answer. */
  predict:
    | { question: string; choices: string[]; reasons: string[]; right: number; reveal: number }
    | null;
  /** Whether a script says how to draw the run, which a demo or a saved run doesn't. */
  isFigure: boolean;
  /** Whether the reader can make no moves, so that the run ends with its story. */
  isReadOnly: boolean;
  tasks: Task[];
  names: Map<string, string>;
  /** A text, with the figure's names in place of `n1` or `x`. */
  words: (text: string) => string;
  /** What the first fitting rule makes of a text. An empty text hides it. */
  say: (text: string) => string | undefined;
}

interface Task {
  text: string;
  goals: string[];
  clicks: string[];
  /** The clicks of a guided task, grouped under their instructions. */
  steps: { clicks: string[]; text: string }[];
  then: string;
}

/** One action in the solution of a task: see solution.js. */
interface Action {
  kind: 'tool' | 'target' | 'mark' | 'bug' | 'slider' | 'button' | 'play';
  name: string;
  node?: number;
  value?: string;
}

/** Two groups of nodes, and so the links between them. */
type Sides = [number[], number[]];

/** What a click on a server does. Scripts use its `name`, and readers see its `text`. */
interface Tool {
  name: string;
  text: string;
  moves: (node: number) => string[];
}

/** What a click on a place does. Its `key` stays the same from frame to frame. */
interface Gesture {
  key: string;
  label: string;
  place: Place;
  moves: string[];
  select?: () => void;
}

/** The picture at one moment. */
type Frame = Picture & { places: Place[] };

/** An operation. `asked` and `raw` are as in the trace, the other texts in the lesson's words. */
interface Call {
  id: number;
  who: string;
  node: number;
  /** Its times, and its first and last event. An open one has Infinity and -1. */
  begin: number;
  end: number;
  first: number;
  last: number;
  asked: string;
  raw: string;
  request: string;
  answer: string;
  outcome: 'ok' | 'failed' | 'unknown';
  /** Whether an answer came, if only an error. */
  isAnswered: boolean;
}

/** How a type of message is drawn. */
interface Sign {
  tone: string;
  form: number;
}

/** A circle in a picture. */
interface Target {
  x: number;
  y: number;
  r: number;
}

/** A part of the picture that the reader can act on. */
interface Place {
  x: number;
  y: number;
  w: number;
  h: number;
  node?: number;
  flight?: Flight;
  link?: Sides;
  timer?: { node: number; kind: string };
  writeTo?: number;
  /** An action that only this view has, such as deleting a pod. */
  act?: Omit<Gesture, 'place'>;
  /** Replaces the usual name of the action, such as "Crash S1". */
  label?: string;
  /** A click gives the key this value. If the mark `slides`, its value runs from 0 to 1. */
  mark?: { key: string; value: number; label: string; slides?: boolean };
}

/** What a drawing is made for. A still `isWhole`: it need not fit a screen. */
interface Setting {
  film: Film;
  width: number;
  args: string[];
  memory: import('./memory.js').Memory;
  isWhole: boolean;
}

/** What the reader has done to the picture, and the paragraph that is told. */
interface Attention {
  chosen?: number[];
  marks?: Map<string, number>;
  paragraph?: Paragraph;
}

/** One moment of a drawing. What has happened after `from` is new. Drawings add to `places`. */
interface Now extends Moment {
  time: number;
  from: number;
  chosen: number[];
  /** The names in the narration. */
  named: Set<string>;
  marks: Map<string, number>;
  places: Place[];
}

/** One idea, drawn at any moment of a film. Its size is fixed. */
interface Drawing {
  height: number;
  draw: (sheet: Sheet, now: Now) => void;
}

/** The whole picture of a film. */
interface Scenery {
  width: number;
  height: number;
  draw: (time: number, attention?: Attention) => Frame;
}

/** See crates/simulator/report/src/chart.rs. Times are milliseconds, and values are thousandths. */
interface LoadChart {
  step: number;
  panels: {
    title: string;
    unit: string;
    series: { name: string; kind: 'bars' | 'line'; values: (number | null)[] }[];
    bound: number | null;
  }[];
  phases: { from: number; to: number; name: string }[];
  bands: { from: number; to: number; name: string }[];
  marks: { at: number; name: string }[];
}
