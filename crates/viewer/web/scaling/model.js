/** Calls the game's model, which is the splitbrain-scaling crate compiled to WebAssembly. */
import { beside, filmed } from '../stage/engine.js';

/** @type {(output: ArrayBuffer | null) => any} */
const parse = output => output && JSON.parse(new TextDecoder().decode(output));

export class Model {
  /** @param {WebAssembly.Module} module */
  constructor(module) {
    this.module = module;
  }

  /** @returns {Promise<Scaling.Catalog>} */
  catalog() {
    return this.call({ op: 'catalog' });
  }

  /** @type {(level: string, design: Scaling.Design) => Promise<Scaling.Board>} */
  describe(level, design) {
    return this.call({ op: 'describe', level, design });
  }

  /** @type {(code: string) => Promise<Scaling.Board>} */
  open(code) {
    return this.call({ op: 'open', code });
  }

  /** @type {(level: string, won: Scaling.Design) => Promise<Scaling.Board>} */
  start(level, won) {
    return this.call({ op: 'start', level, won });
  }

  /**
   * Simulates a design in a worker. Returns null if a later run cancels this one.
   * @type {(code: string, day?: string) => Promise<Scaling.Report | null>}
   */
  async run(code, day) {
    return parse(await beside(this.module, { op: 'run', code, day }));
  }

  /** The same, with every bad day. @type {(code: string) => Promise<Scaling.Assessment | null>} */
  async assess(code) {
    return parse(await beside(this.module, { op: 'assess', code }));
  }

  /** @param {Scaling.Order} order */
  async call(order) {
    return parse(await filmed(this.module, order));
  }
}
