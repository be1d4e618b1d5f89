/** The JSON that `splitbrain_scaling::respond` reads and writes. Times are in microseconds. */
declare namespace Scaling {
  type Order =
    | { op: 'catalog' } // Returns a Catalog.
    | { op: 'describe'; level: string; design: Design } // Returns a Board, without simulating.
    | { op: 'open'; code: string } // Returns the Board for a shared design.
    | { op: 'start'; level: string; won: Design } // Grows the previous level's winner into a Board.
    | { op: 'run'; code: string; day?: string } // Returns a Report.
    | { op: 'assess'; code: string }; // Returns an Assessment.

  /** The chosen value for each control. Missing controls have their first option. */
  type Design = Record<string, string | number>;

  type Tier =
    | 'users' | 'cdn' | 'balancer' | 'storage' | 'app' | 'cache' | 'queue' | 'worker' | 'database';

  interface Catalog {
    /** Changes whenever a design that won a run can now lose it. */
    model: number;
    levels: Level[];
    controls: Control[];
  }

  interface Control {
    id: string;
    /** The part of the picture that it belongs to. */
    tier: Tier;
    label: string;
    help: string;
    /** Numeric options are in ascending order, and have no help of their own. */
    options: { value: string | number; label: string; help: string }[];
  }

  interface Level {
    id: string;
    title: string;
    /** Whether it is an open design problem, which has no hints or estimate questions. */
    open: boolean;
    /** For example, "3 million daily users". */
    audience: string;
    brief: string;
    /** In dollars per month. */
    budget: number;
    /** The number of moving parts of the best known design. */
    par: { parts: number };
    /** The IDs of the available controls. */
    controls: string[];
    /** The first design for a reader who hasn't won the previous level. */
    start: Design;
    /** Winning designs, for tests and for readers who give up. The first is the best. */
    solutions: Design[];
    goals: { id: string; text: string }[];
    badDays: BadDay[];
    /** If the previous level's design grows with the traffic, the sizes that suit this level. */
    sizes: Design | null;
    /** Each is asked when the reader opens its tier. */
    estimates: { question: string; unit: string; answer: number; working: string; tier: Tier }[];
    /** The numbers that an estimate needs, as pairs of a label and a value. */
    facts: [string, string][];
    hints: string[];
    /** Shown after a win. */
    lesson: string;
    story: { text: string; title: string; url: string };
  }

  interface BadDay {
    id: string;
    title: string;
    brief: string;
    goals: { id: string; text: string }[];
  }

  interface Board {
    level: string;
    /** The design, with unavailable and disabled controls reset. */
    design: Design;
    /** The level and design as a string that is safe in a URL fragment. */
    code: string;
    /** The same, in a form that is rejected if its end is cut off. */
    codeForSharing: string;
    cost: number;
    bill: { tier: Tier; item: string; cost: number }[];
    /** The names of the moving parts, such as "CDN". */
    parts: string[];
    /** For each control that can't be used yet, what it needs. */
    disabled: Record<string, string>;
    /** One or two names. The second region may contain nothing but users and a CDN. */
    regions: string[];
    machines: Machine[];
  }

  interface Machine {
    name: string;
    tier: Tier;
    region: number;
    /** For example, "8 cores" or "10 Gbit/s". May be empty. */
    size: string;
    /** Databases only. Within a shard, the first running machine in region 0 is the primary. */
    shard: number;
  }

  interface Report {
    board: Board;
    /** The ID of the bad day, or null for the usual peak. */
    day: string | null;
    won: boolean;
    /** Whether it has no more moving parts than the best known design. */
    isSimple: boolean;
    /** The moving parts that the best known design does without. */
    spareParts: string[];
    /** The moving parts that only the best known design has. */
    missingParts: string[];
    /** `met` is null if the run has no evidence either way. */
    goals: { id: string; text: string; met: boolean | null; measured: string }[];
    /** Why the design lost. */
    failure: Failure | null;
    /** How many real requests each simulated request stands for. Counts below are real ones. */
    scale: number;
    duration: number;
    /** The latency target. */
    target: number;
    /** Headline measurements, as pairs of a label and a value. */
    measurements: [string, string][];
    /** The crashed `machines` stay down. A cause, or the time to recover, lasts until `until`. */
    events: { at: number; until: number; text: string; machines: number[] }[];
    /** The length of each interval in `traffic` and `usage`. */
    interval: number;
    /** Requests per second by outcome, and the p99 of successful reads, by start time. */
    traffic: Record<'ok' | 'slow' | 'failed' | 'wrong' | 'retries' | 'p99', number>[];
    /** For each machine, its busiest resource in each interval, if any. `load` is a percentage. */
    usage: { resource: string[]; load: number[]; queue: number[]; hitPercent: number | null }[];
    /** A sample of about 600 requests, in order of their start. */
    requests: Request[];
  }

  interface Assessment extends Report {
    /** One each for winning, for being simple too, and for surviving every bad day too. */
    stars: number;
    /** In the level's order. A design that loses has none. */
    badDays: Report[];
  }

  /** A run of a level's first design, without its diagnosis. It plays from `at`. */
  interface Opening {
    headline: string;
    at: number;
    report: Report;
  }

  /** A section of the guide. */
  interface Lesson {
    title: string;
    page: string;
    section: string;
  }

  interface Failure {
    headline: string;
    /** The bottleneck or cause, with its measurements. */
    explanation: string;
    /** The part of the run that those two measure, such as "from 8 to 20 s". */
    period: string | null;
    /** The sections that teach the remedy. Without an affordable one, the cause's comes first. */
    lessons: Lesson[];
    /** The machine at fault, and one affected request. Null if the design only costs too much. */
    machine: number | null;
    request: Request | null;
    /** The machines that share the blame. */
    alsoAtFault: number[];
    /** Only a `run` of a bad day looks for one. */
    remedy?: Remedy | null;
  }

  /** A changed design that has been run on the same bad day, and has survived it. */
  interface Remedy {
    code: string;
    isAffordable: boolean;
    /** The IDs of the controls that it changes. */
    controls: string[];
    hints: string[];
  }

  interface Request {
    kind: 'read' | 'write' | 'photo' | 'delivery';
    /** For example, "Maya opens her feed". */
    title: string;
    outcome: 'ok' | 'slow' | 'failed' | 'wrong';
    start: number;
    end: number;
    /** The machines that it visited. It arrives `at`, queues for `wait`, and runs for `work`. */
    hops: { machine: number; at: number; wait: number; work: number; note: string }[];
  }
}
