/**
 * Two servers generate order IDs without talking to each other, and insert them into a table with
 * four shards. The shards own ranges of keys, which divide the table's older orders evenly.
 */
import { SCHEMES, hasClock, pack } from './schemes.js';

/** @import { Scheme, SchemeKey, Source } from './schemes.js' */
/**
 * @typedef {{ scheme: SchemeKey, isHashed: boolean, checksClock: boolean }} Settings
 * @typedef {{ server: number, id: bigint, shard: number, isDuplicate: boolean,
 *   isBackdated: boolean }} Order
 * @typedef {{ orders: Order[], rejected: number }} Batch
 */

export const SHARD_COUNT = 4;
/** A batch lasts this long, and a clock steps back by as much. */
export const BATCH_MS = 2;
const IDS_PER_MS = 2;
const OLD_ORDERS = 400;
const START_MS = Date.UTC(2026, 0, 1, 12);

/** SplitMix64's output function, used here as a hash and for randomness. @param {bigint} value */
function mix(value) {
  let bits = BigInt.asUintN(64, value * 0x9e3779b97f4a7c15n);
  bits = BigInt.asUintN(64, (bits ^ (bits >> 30n)) * 0xbf58476d1ce4e5b9n);
  bits = BigInt.asUintN(64, (bits ^ (bits >> 27n)) * 0x94d049bb133111ebn);
  return bits ^ (bits >> 31n);
}

export class Server {
  clockMs = START_MS;
  counter = 0;
  sequence = 0;
  lastMs = 0;
  /** The latest time that any of this server's IDs contains. */
  highestMs = 0;

  /** @param {Scheme} scheme @param {number} machine */
  constructor(scheme, machine) {
    this.scheme = scheme;
    this.machine = machine;
    this.randomState = BigInt(machine) << 32n;
  }

  get isBehind() {
    return hasClock(this.scheme) && this.clockMs < this.highestMs;
  }

  /** A batch is far too small to use up the 4,096 sequence numbers of a millisecond. */
  generate() {
    this.counter += 1;
    this.sequence = this.clockMs === this.lastMs ? this.sequence + 1 : 0;
    this.lastMs = this.clockMs;
    this.highestMs = Math.max(this.highestMs, this.clockMs);
    return pack(this.scheme, source => this.#read(source));
  }

  /** @param {Source} source */
  #read(source) {
    if (source === 'time') return BigInt(this.clockMs - (this.scheme.epochMs ?? 0));
    if (source === 'counter') return BigInt(this.counter);
    if (source === 'machine') return BigInt(this.machine);
    if (source === 'sequence') return BigInt(this.sequence);
    this.randomState += 1n;
    return mix(this.randomState);
  }
}

export class Shop {
  /** Every order since the start, including the duplicates. @type {Order[]} */
  orders = [];

  /** @param {Settings} settings */
  constructor(settings) {
    this.settings = settings;
    this.scheme = SCHEMES[settings.scheme];
    this.servers = [new Server(this.scheme, 1), new Server(this.scheme, 2)];
    this.oldIds = this.#takeOldOrders();
    const keys = this.oldIds.map(id => this.#key(id)).sort((a, b) => Number(a - b));
    /** The lowest key of each shard but the first. */
    this.splits = keys.filter((_, rank) => rank > 0 && rank % (OLD_ORDERS / SHARD_COUNT) === 0);
    // The second server began as a clone of the first.
    this.servers[1].counter = this.servers[0].counter;
  }

  /** The number of inserts that each shard has received. */
  get inserts() {
    return Array.from({ length: SHARD_COUNT },
      (_, shard) => this.orders.filter(order => order.shard === shard).length);
  }

  /** @returns {Batch} */
  takeOrders() {
    const first = this.orders.length;
    for (let tick = 0; tick < BATCH_MS; tick++) {
      for (let turn = 0; turn < IDS_PER_MS; turn++) {
        for (const server of this.servers.keys()) this.#takeOrder(server);
      }
      for (const server of this.servers) server.clockMs += 1;
    }
    const orders = this.orders.slice(first);
    return { orders, rejected: BATCH_MS * IDS_PER_MS * this.servers.length - orders.length };
  }

  /** @param {number} server */
  stepClockBack(server) {
    this.servers[server].clockMs -= BATCH_MS;
  }

  /** @param {number} server */
  #takeOrder(server) {
    const isBackdated = this.servers[server].isBehind;
    if (isBackdated && this.settings.checksClock) return;
    const id = this.servers[server].generate();
    const shard = this.splits.filter(split => split <= this.#key(id)).length;
    const isDuplicate = this.orders.some(order => order.id === id);
    this.orders.push({ server, id, shard, isDuplicate, isBackdated });
  }

  /** The first server took one order a minute until the start. */
  #takeOldOrders() {
    const [server] = this.servers;
    server.clockMs -= OLD_ORDERS * 60_000;
    return Array.from({ length: OLD_ORDERS }, () => {
      const id = server.generate();
      server.clockMs += 60_000;
      return id;
    });
  }

  /** @param {bigint} id */
  #key(id) {
    return this.settings.isHashed ? mix(id ^ mix(id >> 64n)) : id;
  }
}

/** Whether one shard has received every insert. @param {Shop} shop */
export const hasHotShard = shop => shop.inserts.filter(count => count > 0).length === 1;
