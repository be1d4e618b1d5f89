/** Links to runs from earlier releases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { migratedMove } from '../../web/stage/migration.js';

test('a link fires a renamed timer by its new name', () => {
  for (const [piece, old, current] of [
    [{ node: 'raft-snapshots' }, 'Silence', 'Election'],
    [{ node: 'view-change' }, 'Silence', 'ViewTimeout'],
    [{ node: 'swim-piggyback' }, 'Patience', 'ProbeTimeout'],
    [{ node: 'viewstamped' }, 'Silence', 'Silence'],
    [{ node: 'view-change', is_exercise: true }, 'Silence', 'Silence'],
  ]) {
    assert.equal(migratedMove(piece, `expire ${old} of n2`), `expire ${current} of n2`);
  }
});
