import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser } from "#test/tools";
import { CrowdedRegion, launchChromium, Visitor } from "#test/ui";
import { report } from "./ratio.ts";
import { cpuMeter, sum } from "./usage.ts";

const NODES = 5000;
const RUNS = 5;
const TABS = 20;
const SETTLE_MS = 5000;
const WATCH_MS = 20_000;
const CHANGE_MS = 500;

/** Resolves with the time of the first frame after the overview has its data, counted from the end of the page's answer. */
const FIRST_VIEW = `window.firstView = new Promise((resolve) => new MutationObserver(() => {
  if (document.querySelector(".figures"))
    requestAnimationFrame(() => resolve(performance.now() - performance.getEntriesByType("navigation")[0].responseEnd));
}).observe(document, { childList: true, subtree: true }))`;

/** The time at which the application's script had arrived, counted in the same way. */
const SCRIPT_ARRIVED = `performance.getEntriesByType("resource").find(({ name }) => /app-.*js$/.test(name)).responseEnd
  - performance.getEntriesByType("navigation")[0].responseEnd`;

/** Scrolls through the page by half a window in each of 300 frames, and resolves with the longest of them. */
const LONGEST_FRAME = `(async () => {
  let [longestMs, lastMs] = [0, await new Promise(requestAnimationFrame)];
  for (let frame = 0; frame < 300; frame++) {
    scrollBy(0, innerHeight / 2);
    const nowMs = await new Promise(requestAnimationFrame);
    [longestMs, lastMs] = [Math.max(longestMs, nowMs - lastMs), nowMs];
  }
  return longestMs;
})()`;

/** Measures the web UI against a server with 5,000 nodes and 10,000 allocations. */
export async function ui(): Promise<boolean> {
  const results = [
    report({
      name: "build of the web UI, seconds",
      values: [buildSeconds(), buildSeconds(), buildSeconds()],
      atMost: 3,
    }),
  ];
  const [browser, region] = [await launchChromium(), new CrowdedRegion()];
  try {
    await region.start(NODES);
    await sleep(SETTLE_MS);
    for (const measure of [firstView, scrolling, openTabs]) results.push(await measure(browser, region));
  } finally {
    await Promise.all([browser.close(), region.stop()]);
  }
  return results.every(Boolean);
}

function buildSeconds(): number {
  rmSync("dist/ui", { recursive: true, force: true });
  const script =
    'import("./dist/cli/build/ui.js").then(({ buildUi }) => buildUi(process.cwd(), `${process.cwd()}/dist/ui`))';
  const beganMs = performance.now();
  if (spawnSync(process.execPath, ["-e", script], { stdio: "inherit" }).status !== 0)
    throw new Error("the build failed");
  return (performance.now() - beganMs) / 1000;
}

async function firstView(browser: Browser, { agent }: CrowdedRegion): Promise<boolean> {
  const [values, arrivals]: [number[], number[]] = [[], []];
  for (let run = 0; run < RUNS; run++) {
    const { context } = await Visitor.of(browser, agent.address);
    await context.addInitScript(FIRST_VIEW);
    const page = await context.newPage();
    // A new profile needs a moment to start its processes, which is not the work of the page.
    await sleep(1000);
    await page.goto("/ui/", { waitUntil: "commit" });
    await sleep(1000);
    values.push(await page.evaluate<number>("firstView"));
    arrivals.push(await page.evaluate<number>(SCRIPT_ARRIVED));
    await context.close();
  }
  report({ name: "arrival of the application's script, ms", values: arrivals });
  return report({ name: "first view with its data and an empty cache, ms", values, atMost: 300 });
}

async function scrolling(browser: Browser, { agent }: CrowdedRegion): Promise<boolean> {
  const visitor = await Visitor.of(browser, agent.address);
  const page = await visitor.open("/ui/allocations");
  await page.locator("table[aria-rowcount='10001']").waitFor();
  const values: number[] = [];
  for (let run = 0; run < 3; run++) values.push(await page.evaluate<number>(LONGEST_FRAME));
  await visitor.context.close();
  return report({ name: "longest frame while scrolling 10,000 allocations, ms", values, atMost: 50 });
}

/** Compares the processor time of the agent with and without tabs, in an idle region and in one that keeps changing. */
async function openTabs(browser: Browser, region: CrowdedRegion): Promise<boolean> {
  const percentOfCore = async (): Promise<number> => {
    await sleep(SETTLE_MS);
    const used = cpuMeter([region.agent.pid]);
    await sleep(WATCH_MS);
    return (100 * sum(used())) / WATCH_MS;
  };
  const whileChanging = async (): Promise<number> => {
    let changes = 0;
    const timer = setInterval(() => void region.submit("restless", 1 + (changes++ % 2)), CHANGE_MS);
    return percentOfCore().finally(() => clearInterval(timer));
  };
  const without = { idle: await percentOfCore(), changing: await whileChanging() };
  const visitor = await Visitor.of(browser, region.agent.address);
  const lists = ["", "jobs", "clients", "evaluations"];
  for (let tab = 0; tab < TABS; tab++) await visitor.open(`/ui/${lists[tab] ?? `jobs/job-${tab}@default`}`);
  const used = { idle: await percentOfCore(), changing: await whileChanging() };
  const results = (["idle", "changing"] as const).map((state) =>
    report({
      name: `cost of ${TABS} different open tabs to the agent while the region is ${state}, % of a core`,
      values: [Math.max(0, used[state] - without[state])],
      atMost: 2,
    }),
  );
  return results.every(Boolean);
}
