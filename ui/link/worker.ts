/** The entry point of the worker that all tabs of one agent share. */
import { Hub } from "./hub.ts";

const hub = new Hub();
addEventListener("connect", (event) => {
  for (const port of (event as MessageEvent).ports) hub.accept(port);
});
