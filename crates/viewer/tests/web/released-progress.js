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
    // The reader earned three stars, won again with one, wrote a note, and changed the design.
    'splitbrain-progress': 'scaling.html=started',
    'splitbrain-scaling/game/predictions': '3',
    'splitbrain-scaling/game/right-predictions': '3',
    'splitbrain-scaling/game/seed': '1134',
    'splitbrain-scaling/launch/draft': 'v1/launch/cores=2',
    'splitbrain-scaling/launch/reasoning': 'One big machine is enough.',
    'splitbrain-scaling/launch/seen-peak': 'yes',
    'splitbrain-scaling/launch/win': 'v1/launch/cores=4,database=separate',
    'splitbrain-scaling/level': 'launch',
    'splitbrain-stars/scaling-2/launch': '3',
    // This is what a note that was erased leaves behind.
    'splitbrain-scaling/photos/reasoning': ' ',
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
