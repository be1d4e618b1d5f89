/** Compares CIDs with `multiformats`, checks every DHT lookup, and does the lesson's tasks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromHex, toHex } from '../../../web/widgets/bytes.js';
import { dhtKey, identify } from '../../../web/widgets/content/cid.js';
import { Dht } from '../../../web/widgets/content/dht.js';
import { replay } from '../../../web/widgets/content/model.js';
import { onEachDevice, PACKAGES, part } from './harness.js';

const [{ CID }, raw, { sha256 }] = await Promise.all(['cid', 'codecs/raw', 'hashes/sha2']
  .map(name => import(new URL(`multiformats/dist/src/${name}.js`, PACKAGES))));

const referenceCid = async text =>
  CID.createV1(raw.code, await sha256.digest(Buffer.from(text))).toString();

test('CIDs match `ipfs add --cid-version=1 --raw-leaves` in Kubo 0.40.1', async () => {
  for (const [text, cid] of [
    ['', 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'],
    ['hello world', 'bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'],
    ['\0'.repeat(256 * 1024), 'bafkreiekhhjkxu4ztk3tyng3er3ijhg56mb44oe3gwbgquhzu4afrg2ksa'],
  ]) assert.deepEqual([(await identify(text)).cid, await referenceCid(text)], [cid, cid]);
});

test('CIDs match multiformats on generated text', async () => {
  for (let length = 0; length < 500; length++) {
    const limit = [0x80, 0x800, 0x10000, 0x110000][length % 4];
    const points = Array.from({ length }, (_, index) => (length + index * 7919) % limit);
    const text = String.fromCodePoint(...points);
    assert.equal((await identify(text)).cid, await referenceCid(text));
  }
});

test('the key matches the example in the IPFS Kademlia DHT specification', async () => {
  const multihash = '1220e536c7f88d731f374dccb568aff6f56e838a19382e488039b1ca8ad2599e82fe';
  assert.equal(toHex(await dhtKey(fromHex(multihash))),
    'd623250f3f660ab4c3a53d3c97b3f6a0194c548053488d093520206248253bcb');
});

test('records go to the closest peers, and are found through routing tables alone', () => {
  for (let key = 0; key < 16; key++) for (let entry = 0; entry < 16; entry++) {
    const dht = new Dht();
    dht.provide(entry, { cid: 'file', key }, 'Alice');
    const holders = dht.peers.filter(peer => peer.records.length > 0);
    assert.deepEqual(holders.map(peer => peer.id ^ key).sort(), [0, 1]);
    const { hops, providers } = dht.findProviders(15 - entry, { cid: 'file', key });
    assert.deepEqual(providers, ['Alice']);
    hops.slice(1).forEach(({ peer }, index) => {
      const { id, contacts } = dht.peers[hops[index].peer];
      assert.ok(contacts.length < 8 && contacts.includes(peer));
      assert.ok(Math.clz32(peer ^ key) > Math.clz32(id ^ key));
    });
    assert.deepEqual(dht.findProviders(entry, { cid: 'other', key }).providers, []);
  }
});

test('a pin only helps if Bob has a genuine copy', async () => {
  const received = async (...moves) => (await replay('',
    ['publish', ...moves, 'leave', 'wait', 'carol-fetches'], { verify: true, pin: true })).received;
  assert.equal(await received('bob-fetches'), '');
  assert.equal(await received(), undefined);
  assert.equal(await received('bob-fetches', 'tamper'), undefined);
});

onEachDevice('content', widget => {
  const act = async (person, label, status) => {
    await widget.press(label, person ? `[aria-label=${person}]` : '');
    await widget.shows(status, '.status');
  };
  const carolsFile = () => widget.text('[aria-label=Carol] .file');

  test('name a file and find it, until its only provider leaves', async () => {
    const text = '<b>héllo</b> 🥛';
    await widget.type('input', text);
    await widget.shows(await referenceCid(text), '.cid');
    await widget.reach('somebody-has-to-keep-it');
    await act('Carol', 'Fetch', 'publish it first');
    await act('Alice', 'Publish', 'left a record');
    await act('Carol', 'Fetch', 'Alice sent the file');
    assert.equal(await carolsFile(), text);
    await act('Alice', 'Go offline', 'closed her laptop');
    await act('Carol', 'Fetch', 'found a record. Alice is offline');
    await act('', 'Start over', 'press Publish');
  });

  test('it starts with a file and its hash, which the introduction finishes typing', async () => {
    const pattern = () => widget.page.run(`${part('.hash path')}.getAttribute('d')`);
    const whole = await pattern();
    assert.deepEqual(await widget.controls(), ['Alice’s file']);
    await widget.checkAccessibility();

    await widget.open('content', { autoplay: true });
    await widget.shows(await referenceCid('hello '), '.cid');
    assert.notEqual(await pattern(), whole);
    await widget.shows(await referenceCid('hello world'), '.cid');

    await widget.reach('the-name-checks-the-file');
    await widget.press('Decode');
    assert.match(await widget.page.run(`${part('.parts')}.innerText`), /SHA-256/);
  });

  test('forge it, then check hashes', async () => {
    await widget.reach('the-name-checks-the-file');
    await act('Alice', 'Publish', 'offers the file');
    await act('Bob', 'Fetch', 'Bob offers a copy');
    await act('Bob', 'Tamper', 'changed his copy');
    assert.ok(!(await widget.controls()).includes('Check hashes'));
    await act('Carol', 'Fetch', 'accepted a forgery');
    assert.notEqual(await carolsFile(), 'hello world');
    await widget.checkAccessibility();
    await act('', 'Check hashes', 'rejected. Alice sent the file');
    assert.equal(await carolsFile(), 'hello world');
  });

  test('a button keeps the keyboard focus when its label changes', async () => {
    await widget.reach('somebody-has-to-keep-it');
    await act('Alice', 'Publish', 'left a record');
    await widget.page.send('Input.dispatchKeyEvent', { type: 'keyDown', key: 'Enter', text: '\r' });
    await widget.shows('closed her laptop', '.status');
  });

  test('lose it, then pin it', async () => {
    await widget.reach('somebody-has-to-keep-it');
    await act('Alice', 'Publish', 'left a record');
    await act('Bob', 'Fetch', 'Bob offers a copy');
    await act('Alice', 'Go offline', 'closed her laptop');
    await act('', 'Wait two days', 'Two days passed');
    assert.ok(!(await widget.controls()).includes('Bob pins'));
    await act('Carol', 'Fetch', 'The file is lost');
    await act('', 'Bob pins', 'Bob sent the file');
    assert.equal(await carolsFile(), 'hello world');
  });
});
