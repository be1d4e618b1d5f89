/**
 * The styles of roles and of messages. `UPDATE=1 cargo test -p splitbrain-viewer looks` writes this
 * file from crates/checking/checkers/src/show/theme.rs, which the pictures without scripts read, too.
 */

/** @type {Looks} */
export const LOOKS = {
  roles: {
    "follower": "panel",
    "backup": "panel",
    "replica": "panel",
    "secondary": "panel",
    "idle": "panel",
    "member": "panel",
    "participant": "panel",
    "leader": "band-0",
    "primary": "band-0",
    "head": "band-0",
    "coordinator": "band-0",
    "master": "band-0",
    "king": "band-0",
    "candidate": "band-1",
  },
  otherRoles: ["band-2", "band-3"],
  tones: ["blue", "green", "plum", "cyan"],
  dashes: [[], [7, 4], [2, 3], [9, 3, 2, 3]],
  request: { tone: "amber", dash: [] },
  answer: { tone: "amber", dash: [7, 4] },
  lost: { tone: "bad", dash: [] },
  lie: { tone: "bad", dash: [3, 2] },
};
