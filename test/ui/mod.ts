/** Drives the web UI in a real browser, for its tests and its benchmark. */
export { launchChromium, Visitor } from "./browser.ts";
export { CrowdedRegion } from "./crowded-region.ts";
