/** The data that the modules of the front page's story share. */

/** The thing that the reader touches. It has exactly one of these. */
interface Cue {
  node?: number;
  clock?: number;
  link?: [number, number];
  message?: [from: number, to: number];
}

/** How a film is shown. By default, it has the people who send a message in it. */
interface ShopLook {
  speed?: number;
  hidesClocks?: boolean;
  /** Outlines the servers that have the sale, and those that vote. */
  showsOverlap?: boolean;
  hasBob?: boolean;
  hasHall?: boolean;
  hasCrowd?: boolean;
}

/** A scene's run. Its steps are those of a figure's script. */
interface ScenePlan extends ShopLook {
  servers: number;
  remedies: number;
  seed?: number;
  /** The node's other parameters. */
  set?: string;
  /** The steps that aren't shown. */
  setup?: string;
  /** The steps that play before the reader touches the cue. */
  lead?: string;
  cue?: Cue;
  steps: string;
  /** A scene without a cue shows the end of this one, until the reader adds its remedy. */
  failure?: ScenePlan;
}

interface RulePlan {
  rule: string;
  /** The moment of the rule's first counterexample that is shown while the reader writes. */
  poseMs: number;
}

interface SceneText {
  id: string;
  title: string;
  prompt: Node[];
  action: string;
  outcome: Node[];
  links: HTMLAnchorElement[];
}

/** What a scene may do to the page. */
interface SceneStage {
  text: SceneText;
  picture: import('./picture.js').Picture;
  send: SendOrder;
  /** Aborts when the reader leaves the scene. */
  signal: AbortSignal;
  /** Shows controls below the text. */
  offer: (...controls: HTMLElement[]) => void;
  /** Shows a control between the links to other scenes, until this one is done. */
  assist: (control: HTMLElement) => void;
  say: (tone: '' | 'hint' | 'harm' | 'result', ...words: import('../dom.js').Child[]) => void;
  fail: (error: unknown) => void;
  restart: () => void;
  /** The reader has made their move. */
  begin: () => void;
  /** The reader has seen what comes of it. */
  finish: () => void;
}

interface ShapeReader {
  value: (node: number, name: string) => string;
  table: (node: number, name: string) => [string, string][];
}

/** The state of all nodes at one moment. */
interface Snapshot {
  remedies: number;
  servers: Server[];
  customers: Customer[];
  crowd: { waiting: string[]; served: number; turnedAway: number; gone: number };
  /** Each is `from to`. */
  cuts: Set<string>;
}

interface Server {
  node: number;
  isDown: boolean;
  role: string;
  term: string;
  counter: string;
  wallMs: number;
  isSkewed: boolean;
  entries: LedgerEntry[];
  queue: { id: string; node: number }[];
  /** The share of its election timer that is left. */
  timer?: number;
}

interface LedgerEntry {
  index: string;
  id: string;
  stamp: number;
  /** The customer, or a new leader for the entry with which it starts. */
  node: number;
  isConfirmed: boolean;
  outcome: string;
  seat: string;
}

interface Customer {
  node: number;
  lines: { id: string; outcome: string; seat: string }[];
  pending: { id: string; wish: string; seat: string }[];
  hasGivenUp: boolean;
  timer?: number;
}

/** A message as it is drawn. */
interface Letter {
  key: number;
  from: number;
  to: number;
  words: string;
  /** The part of its way that it has gone. */
  share: number;
  isLost: boolean;
  /** Whether only the mark of its loss is left. */
  isPast: boolean;
}

interface Coordinates {
  x: number;
  y: number;
}

/** A box around its centre. */
interface Footprint extends Coordinates {
  w: number;
  h: number;
  scale: number;
}

interface DrawnPart {
  key: string;
  className: string;
  variables: Record<string, unknown>;
  text?: string;
  children: DrawnPart[];
}
