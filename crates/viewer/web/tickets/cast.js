/** The participants and the remedies of nodes/ticket-shop. */

export const [ALICE, BOB, CROWD, PARIS, TOKYO, LIMA, QUITO, DELHI] = [0, 1, 2, 3, 4, 5, 6, 7];
export const NAMES = ['Alice', 'Bob', 'Crowd', 'Paris', 'Tokyo', 'Lima', 'Quito', 'Delhi'];

/** The values of the node's parameter `remedies`. Each one includes those before it. */
export const REMEDY = {
  none: 0,
  retry: 1,
  requestId: 2,
  copy: 3,
  lamportClock: 4,
  leader: 5,
  takeover: 6,
  majority: 7,
  term: 8,
  log: 9,
  carefulVotes: 10,
  boundedQueue: 11,
};

/** In nanoseconds, like every time in a film. */
export const MS = 1e6;

/** What a step calls a node. @param {number} node */
export const nodeId = node => `n${node + 1}`;

/**
 * The step that gives a customer or the crowd a command.
 * @type {(node: number, command: string) => string}
 */
export const tell = (node, command) =>
  `ask ${nodeId(node)}: ${JSON.stringify({ type: 'echo', echo: command })}`;
