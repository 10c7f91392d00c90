"use strict";
// Runs `npm start`, which takes a fresh clone all the way to a running job. This file uses only old syntax, so that an
// old version of Node can parse it and report that Drover needs a newer one.
if (!process.features.require_module) {
  process.stderr.write(
    "Drover needs Node 20.19, or 22.12 or newer; this is " +
      process.version +
      ". Install it from https://nodejs.org and run npm start again.\n",
  );
  process.exit(1);
}
void require("./start/main.cjs").main(process.argv.slice(2));
