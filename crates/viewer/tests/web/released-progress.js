/** Progress as release 0.5.0 wrote it. Never change these. */

/** Local storage, by the page that wrote it. Only Firefox keeps the pages apart. */
export const RELEASED_STORAGE = {
  'retries.html': {
    'splitbrain-progress': 'index.html=started&big-picture.html=path&retries.html=finished',
    'splitbrain-prediction/What does Alice pay?': '60 €',
    'splitbrain-language': 'JavaScript',
    'splitbrain-position/retries.html': '3 120.5',
  },
  'raft.html': { 'splitbrain-stars/figure/raft-game/one-vote': '2' },
  'proof-of-work.html': { 'splitbrain-coin-signatures': '★', 'splitbrain-coin-work': '★★' },
  'scaling.html': {
    'splitbrain-scaling/photos/notes': 'More replicas.',
    'splitbrain-scaling/photos/lost-day': ' ',
  },
  'what-broke.html': {
    'splitbrain-cases': 'u-h9kjk.3+h9kjl',
    'splitbrain-cases-probe': '1',
    'splitbrain-rounds': '016J-1ENE=0111111111',
  },
};

export const RELEASED_FILE =
  '{"format":"splitbrain-progress","version":1,"lessons":{"raft.html":"finished"},' +
  '"answers":[{"case":3,"time":"2025-02-19T21:20:00.000Z","solved":true}]}';
