/** The search of the guide offers a term's explanation first. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SearchIndex } from '../../web/text-search/index.js';
import { readAsset, readPage } from './tour-assets.js';

/** What a web engineer would most likely search for, and the section that explains it. */
const LIKELY_SEARCHES = {
  'idempotency key': 'retries.html#let-the-receiver-recognise-the-retry',
  'double charge': 'retries.html#let-the-receiver-recognise-the-retry',
  'exactly once': 'retries.html#let-the-receiver-recognise-the-retry',
  'CAP theorem': 'availability.html#available-or-consistent',
  'eventual consistency': 'counters.html#why-this-always-works',
  'race condition': 'sql-races.html',
  'isolation levels': 'sql-races.html#read-decide-write',
  'optimistic locking': 'sql-races.html#when-two-people-edit-the-same-row',
  deadlock: 'sql-races.html#deadlocks',
  '2PC': 'transactions.html#two-phase-commit',
  saga: 'sagas.html#theres-no-rollback-across-services',
  'outbox pattern': 'queues.html#the-outbox',
  'dead letter queue': 'queues.html#the-event-that-always-fails',
  Kafka: 'queues.html',
  k8s: 'systems.html',
  'distributed lock': 'redis.html#take-a-lock',
  'cache invalidation': 'redis.html#the-old-price-comes-back',
  'cache stampede': 'load.html#caches',
  'rate limiting': 'request-path.html#one-client-wants-too-much',
  'circuit breaker': 'request-path.html#stop-asking',
  'connection pooling': 'request-path.html#the-pool',
  'exponential backoff': 'load.html#slow-down-retries',
  'load balancing': 'load.html#balancing',
  'read replica': 'postgres-replicas.html#a-replica-is-always-a-little-behind',
  'zero downtime migration': 'deploys.html#expand-and-contract',
  sharding: 'sharding.html',
  'consistent hashing': 'sharding.html#consistent-hashing',
  'split-brain': 'distributed.html#several-copies',
  'leader election': 'raft.html#elections',
  Raft: 'raft.html',
  Lamport: 'time.html#a-counter-is-enough',
};

const sections = readAsset('search');
const index = new SearchIndex(sections);
const addresses = query => index.search(query).map(hit => hit.address);

test('the explanation of a likely search is among the first two results', () => {
  const missed = Object.entries(LIKELY_SEARCHES)
    .filter(([query, address]) => !addresses(query).slice(0, 2).includes(address))
    .map(([query]) => `${query}: ${addresses(query).slice(0, 2).join(', ')}`);

  assert.deepEqual(missed, []);
});

test('spelling, punctuation and word forms do not change the first result', () => {
  const spellings = [
    ['split brain', 'split-brain', '"split brain"', '“Split Brain”', 'what is split brain?'],
    ['Lamport clock', 'Lamport clocks', "Lamport's clock", 'Lamport', 'lamp'],
    ['secondary indexes', 'secondary indices', 'secondary index'],
    ['backpressure', 'back pressure', 'back-pressure'],
    ['idempotency key', 'idempotency', 'idempotent'],
    ['utilisation', 'utilization'],
    ['linearizable', 'linearizability', 'linearisability'],
    ['retry storm', 'retry storms', 'retries storm'],
  ];

  for (const [usual, ...others] of spellings) {
    const [expected] = addresses(usual);
    assert.ok(expected, usual);
    for (const other of others) assert.equal(addresses(other)[0], expected, other);
  }
});

test('every name in the glossary finds the section that introduces it', () => {
  const names = sections.flatMap(({ address, terms }) => terms.flat().map(name => [name, address]));
  const missed = names.filter(([name, address]) => !addresses(name).slice(0, 2).includes(address));

  assert.ok(names.length > 250);
  assert.deepEqual(missed, []);
});

test('every link from the glossary leads to the section that has the term in bold', () => {
  const entries = readPage('glossary.html').split('<h2 id="').slice(1);
  const links = entries.flatMap(entry => {
    const link = /Introduced in <a href="([^"#]+)#?([^"]*)"/.exec(entry);
    return link ? [{ term: entry.split('"')[0], page: link[1], anchor: link[2] }] : [];
  });

  assert.ok(links.length > 250);
  for (const { term, page, anchor } of links) {
    const introduction = new RegExp(`href="glossary.html#${term}"[^>]*><strong>`);
    const [above] = readPage(page).split(introduction);
    const headings = [...above.matchAll(/<h[2-6] id="([^"]+)"/g)];
    assert.equal(headings.at(-1)?.[1] ?? '', anchor, term);
  }
});

test('bibliographies come last', () => {
  const isBibliography = addresses('Kleppmann').map(address => address.endsWith('#sources'));

  assert.deepEqual(new Set(isBibliography), new Set([false, true]));
  assert.deepEqual(isBibliography, isBibliography.toSorted());
});

test('the excerpt shows the term that a synonym stands for', () => {
  assert.match(index.search('2PC')[0].excerpt, /two-phase commit/i);
});

test('an option is searched as it was typed', () => {
  const hits = index.search('--seed');

  assert.ok(hits.length > 0);
  assert.ok(hits.every(hit => hit.text.includes('--seed')));
});

test('nonsense finds nothing', () => {
  for (const query of ['', '""', '(.*[', 'raft qqqq', 'uorum']) {
    assert.deepEqual(addresses(query), [], query);
  }
});
