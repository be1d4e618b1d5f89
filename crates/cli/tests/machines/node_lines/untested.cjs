// A package that splitbrain does not know. It sends one caller's query on the stack of another.

exports.Queue = class {
  /** @type {(() => void)[]} */
  jobs = [];

  /** @param {import("pg").Pool} pool */
  constructor(pool) {
    this.pool = pool;
  }

  /**
   * @param {string} text
   * @param {string[]} values
   */
  query(text, values) {
    return new Promise((done) => {
      if (this.jobs.push(() => done(this.pool.query(text, values))) === 1) this.jobs[0]();
    });
  }

  release() {
    this.jobs.shift();
    this.jobs[0]?.();
  }
};
