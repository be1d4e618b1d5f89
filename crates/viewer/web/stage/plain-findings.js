/**
 * What a figure says about a finding for which its script has no `say` rule. A reader can cause
 * findings that the script never has, and a checker's own sentence is full of our keys and values.
 */
export const PLAIN_FINDINGS = [
  'LIN-LOST-WRITE * => A write was confirmed, but no later read ever saw it',
  'LIN-STALE-READ * => A read missed a write that had already been confirmed',
  'LIN-INVERSION * => One read returned a new value, but a later read returned an older one',
  "LIN-* => A single copy of the data couldn't have given these responses",
  'LIVE-* => Every fault is over, but the servers are still stuck',
  'ALWAYS-VIOLATED * => The servers broke one of the rules that keep them in agreement',
  'CART-LOST * had acknowledged {item}:* => The cart has lost the {item}, which nobody removed',
  "CART-* => The cart doesn't match what was added and removed",
  'COUNTER-WRONG * returned {a}, but * total {b} => The final count is {a}, but it should be {b}',
  "COUNTER-* => A count doesn't match what was added",
  'SET-LOST * => An update was confirmed, but one server never received it',
  'WATCH-GAP * revision {a} but missed revision {b} => A watch got revision {a}, but skipped {b}',
  'WATCH-GAP * => A watch missed a change that had already happened',
  "CONTRACT-* => The balances aren't the ones that these transactions should have left",
  'MEMBER-REMOVED * => The others removed a server that was still running',
  'DHT-MISSED * => The value was stored, but a later lookup found nothing',
];
