/** Explains each scheme and each batch of orders, and says which goals a batch meets. */
import { BATCH_MS, hasHotShard } from './model.js';

/** @import { Batch, Settings, Shop } from './model.js' */
/** @typedef {[headline: string, detail: string, tone?: 'good' | 'bad']} Explanation */

export const GOALS = {
  duplicate: 'Give two orders the same ID.',
  hot: 'With UUIDs, send every new order to one shard.',
  snowflake: 'Make a server repeat a Snowflake ID.',
};

const INTRODUCTIONS = {
  serial: 'B began as a copy of A, and each counts its own orders.',
  uuid4: 'Each server generates 122 random bits.',
  uuid7: 'Each server joins the time in milliseconds and 74 random bits.',
  snowflake: 'Each server joins the time, its own number and a count within that millisecond.',
};

/** @type {Explanation} */
export const STEPPED_BACK = [`B’s clock stepped back ${BATCH_MS} ms.`,
  'A time server can do that to a clock that runs fast. Take some more orders.'];

/** @type {(settings: Settings, hasShards: boolean) => Explanation} */
export function introduce({ scheme, isHashed }, hasShards) {
  const keys = isHashed ? 'hashes' : 'IDs';
  const shards = `Each shard owns a range of ${keys}, with a quarter of the old orders.`;

  return [INTRODUCTIONS[scheme], hasShards ? shards : 'The old orders are grey.'];
}

/** @type {(shop: Shop, batch: Batch) => string[]} */
export function goalsMet(shop, { orders }) {
  const { scheme } = shop.settings;
  const goals = [];
  if (orders.some(order => order.isDuplicate)) {
    goals.push('duplicate');
    if (scheme === 'snowflake') goals.push('snowflake');
  }
  if (scheme.startsWith('uuid') && hasHotShard(shop)) goals.push('hot');
  return goals;
}

/** @type {(shop: Shop, batch: Batch, hasShards: boolean) => Explanation} */
export function explain(shop, { orders, rejected }, hasShards) {
  const { scheme, isHashed } = shop.settings;
  const duplicates = orders.filter(order => order.isDuplicate).length;
  if (duplicates) {
    return [`${duplicates} IDs were issued twice.`, scheme === 'serial'
      ? 'Neither counter knows about the other, so both hand out the same numbers.'
      : 'B lived through the same milliseconds again, and restarted its sequence in each.', 'bad'];
  }
  if (rejected) {
    return [`B rejected ${rejected} orders.`,
      'It issues no IDs until its clock catches up with its last one, so none repeats.', 'good'];
  }
  if (orders.some(order => order.isBackdated)) {
    return ['No duplicates, but B’s IDs are out of order.', scheme === 'uuid7'
      ? 'The random bits keep them unique, but some sort before IDs that B issued earlier.'
      : 'B hadn’t used these milliseconds yet. Will it be as lucky with the next ones?'];
  }
  if (!hasShards) return ['No duplicates.', 'The time in each ID only moves forward, so far.'];
  if (hasHotShard(shop)) {
    return ['No duplicates, but one shard takes every insert.',
      'The IDs start with the time, so each is higher than all the old ones.', 'bad'];
  }
  return ['No duplicates, and the shards share the inserts.', isHashed
    ? 'Neighbouring IDs have unrelated hashes, so listing the latest orders asks every shard.'
    : 'Random IDs land anywhere, and they don’t tell you which order came first.', 'good'];
}
