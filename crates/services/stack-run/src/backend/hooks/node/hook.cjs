// Tells splitbrain which line makes each call, and where each request waits.
//
// An observed run loads this file into every Node.js process, with `--require`.

"use strict";

const { attempt, frozen } = require("./channel.cjs");

attempt(() =>
  frozen(() => {
    require("./origin.cjs").install();
    require("./sockets.cjs").install();
    require("./http.cjs").install();
    require("./drivers.cjs").install();
    if (process.env.SPLITBRAIN_DEBUG === "1") require("./prompt.cjs").install();
  }),
);
