/** Shows a decision's numbers in the form that its lesson uses. A `say: format of` line picks one. */

/** The number of positions on a ring of `u64` values. */
const TURN = 2 ** 64;

/** @type {Map<string | undefined, (value: number) => string>} */
export const FORMATS = new Map([
  ['binary', value => value.toString(2).padStart(32, '0').replace(/.{8}(?!$)/g, '$& ')],
  ['turn', value => `${((100 * value) / TURN).toFixed(1)}% of a turn`],
]);
