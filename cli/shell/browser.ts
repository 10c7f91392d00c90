import { spawn } from "node:child_process";
import type { Context } from "./context.ts";

/** Asks the user's browser to open a page. That may fail unnoticed, so callers also print the address. */
export function launchBrowser({ env }: Context, url: URL): void {
  const opener = env["BROWSER"] || (process.platform === "darwin" ? "open" : "xdg-open");
  spawn(opener, [url.href], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}
