/** Migrates the moves in a link to a run. A move names a timer, and some timers were renamed. */

/**
 * For each built-in node, the old and the new name of its timer.
 * @type {Map<string, [string, string]>}
 */
const RENAMED = new Map([
  ['raft-snapshots', ['Silence', 'Election']],
  ['swim-piggyback', ['Patience', 'ProbeTimeout']],
  ['view-change', ['Silence', 'ViewTimeout']],
]);

/** @type {(piece: { node: string, is_exercise?: boolean }, move: string) => string} */
export function migratedMove(piece, move) {
  // A learner's node may have the name of a built-in one, but it has its own timers.
  const renamed = piece.is_exercise ? undefined : RENAMED.get(piece.node);
  return renamed ? move.replace(`expire ${renamed[0]} of `, `expire ${renamed[1]} of `) : move;
}
