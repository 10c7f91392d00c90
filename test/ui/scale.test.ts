import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, component, until } from "#test/support";
import type { Browser } from "#test/tools";
import { launchChromium, portray, shows, Visitor } from "./browser.ts";
import { CrowdedRegion } from "./crowded-region.ts";

/** Longer than any pause of the UI between two queries, and than its pause when too many queries wait. */
const IDLE_MS = 3500;

describe.skipIf(!component("chromium"))("the web UI with 1,000 nodes and 10,000 allocations", () => {
  const region = new CrowdedRegion();
  let browser: Browser;

  beforeAll(async () => void ([browser] = await Promise.all([launchChromium(), region.start(1000)])), 300_000);
  afterAll(() => Promise.all([browser?.close(), region.stop()]));

  async function visiting(address: string, visit: (visitor: Visitor) => Promise<void>): Promise<void> {
    const visitor = await Visitor.of(browser, address);
    try {
      await visit(visitor);
    } finally {
      await visitor.context.close();
    }
    expect(visitor.errors).toEqual([]);
  }

  /** Counts the requests that the agent has answered, apart from those for this count. */
  async function requests(endpoint = ""): Promise<number> {
    const text = await (await fetch(`${region.agent.address}/v1/metrics?format=prometheus`)).text();
    expect(text).toContain("drover_http_requests");
    const counts = [...text.matchAll(/^drover_http_requests\w*\{(?!.*metrics\.read).*\} (\d+)$/gm)];
    return counts.reduce((sum, [line, count]) => sum + (line.includes(endpoint) ? Number(count) : 0), 0);
  }

  /** Returns the local address of each connection from the browser to the agent, with the bytes that it has received. */
  function connections(): string[] {
    return execFileSync("ss", ["-Htnpi", "dport", `:${region.ports.http}`], { encoding: "utf8" })
      .split(/\n(?=\S)/)
      .filter((socket) => socket.includes("chrom"))
      .map((socket) => `${/\S+:\d+/.exec(socket)?.[0]} ${/bytes_received:\d+/.exec(socket)?.[0]}`);
  }

  test("needs at most 200 kB for the first view, from immutable files under a strict policy", () =>
    visiting(region.agent.address, async (visitor) => {
      const before = await requests("attention.read");
      const page = await visitor.open("/ui/");
      await shows(page, "10,000", "Everything runs as it should.");
      // The head start and the application share one query, which the agent passes on to itself once.
      expect((await requests("attention.read")) - before).toBe(2);
      await page.evaluate("document.fonts.ready");
      const loaded = await page.evaluate<string[]>("performance.getEntriesByType('resource').map(({ name }) => name)");
      const scripts = await Promise.all(
        loaded.filter((url) => url.endsWith(".js")).map(async (url) => (await fetch(url)).text()),
      );
      const worker = new URL(/\/ui\/assets\/worker-[\w-]+\.js/.exec(scripts.join())![0], page.url()).href;
      const answers = await Promise.all([...new Set([page.url(), worker, ...loaded])].map((url) => fetch(url)));
      const [html, ...assets] = answers.map(({ headers }) => Object.fromEntries(headers));
      expect(loaded.filter((url) => !url.startsWith(`${region.agent.address}/ui/assets/`))).toEqual([]);
      expect([html, ...assets].reduce((sum, headers) => sum + Number(headers!["content-length"]), 0)).toBeLessThan(
        200_000,
      );
      expect(loaded.filter((url) => url.endsWith(".js")).length).toBeLessThanOrEqual(3);
      expect((await (await fetch(worker)).text()).length).toBeLessThan(15_000);
      expect(assets.filter((headers) => !headers["cache-control"]?.includes("immutable"))).toEqual([]);
      expect(html!["content-security-policy"]).toMatch(
        /^default-src 'none'; script-src 'self'; style-src 'self' 'nonce-/,
      );
      for (const path of [
        "assets/missing.js",
        "assets/..%2F..%2Fcommands.json",
        "assets/..%2F..%2Fcli%2Fbuild%2Fmain.js",
      ])
        expect((await fetch(`${region.agent.address}/ui/${path}`)).status).toBe(404);
    }));

  test("renders only the visible rows of a long list, and draws the nodes with a few elements", () =>
    visiting(region.agent.address, async (visitor) => {
      const page = await visitor.open("/ui/allocations");
      await shows(page, /^10,000$/);
      await page.keyboard.press("End");
      await page.locator("tr[aria-rowindex='10001']").waitFor();
      expect(await page.locator("tr").count()).toBeLessThan(60);
      await page.locator("tr[aria-rowindex='10001'] a").first().focus();
      for (let press = 0; press < 3 * 35; press++) await page.keyboard.press("Shift+Tab");
      expect(await page.locator("tr:focus-within").getAttribute("aria-rowindex")).toBe("9966");
      await page.getByLabel("Filter allocations").fill("job-7.work[49");
      await shows(page, "11 of 10,000");
      const nodes = await region.agent.call<{ ID: string }[]>("/v1/nodes?per_page=5");
      for (const { ID } of nodes)
        await region.agent.call(`/v1/node/${ID}/eligibility`, { NodeID: ID, Eligibility: "ineligible" });
      await page.goto("/ui/clients");
      await shows(page, "global / dc3", "not ready");
      expect(await page.locator(".topology *").count()).toBeLessThan(30);
      expect(await portray(page, "nodes")).toEqual([]);
      await page
        .locator(".topology")
        .first()
        .click({ position: { x: 5, y: 5 } });
      await page.getByRole("heading", { name: /^crowd-/ }).waitFor();
    }));

  test("keeps 20 tabs live through one connection, and sends nothing while nothing changes", () =>
    visiting(region.agent.address, async (visitor) => {
      const paths = Array.from({ length: 20 }, (_, at) =>
        at < 4 ? ["/ui/", "/ui/jobs"][at % 2]! : `/ui/jobs/tab-${at}@default`,
      );
      for (let at = 4; at < 20; at++) await region.submit(`tab-${at}`, 0);
      const pages = [];
      for (const path of paths) pages.push(await visitor.open(path));
      for (const page of pages) await shows(page, /Submitted|Recent changes|Groups/);
      await until(
        "the tabs are idle",
        async () => (await requests()) === (await sleep(IDLE_MS).then(() => requests())),
      );
      // Connections that have only loaded files stay open for a while too, but receive nothing more.
      const before = connections();
      for (let at = 4; at < 20; at++) await region.submit(`tab-${at}`, 1);
      await region.submit("a-newcomer", 0);
      for (const [at, page] of pages.entries()) await shows(page, at < 4 ? "a-newcomer" : /^1 of 1$/);
      expect(connections().filter((each) => !before.includes(each))).toHaveLength(1);
    }));

  /** Submits a new version of a job that no tab shows, four times a second. */
  async function keepChanging(id: string, times: number): Promise<void> {
    for (let at = 0; at < times; at++) await Promise.all([region.submit(id, 1 + (at % 2)), sleep(250)]);
  }

  test("reads the allocations of a job again only when they change", () =>
    visiting(region.agent.address, async (visitor) => {
      const page = await visitor.open("/ui/jobs/job-3@default");
      await shows(page, "500 of 500");
      const before = await requests("job.allocations");
      await keepChanging("unrelated", 12);
      expect(await requests("job.allocations")).toBe(before);
      await region.submit("job-3", 499);
      await shows(page, "499 of 499");
    }));

  test("reads a long list only rarely while it keeps changing", () =>
    visiting(region.agent.address, async (visitor) => {
      await shows(await visitor.open("/ui/allocations"), /^10,000$/);
      const before = await requests("allocations.list");
      await keepChanging("restless", 48);
      expect((await requests("allocations.list")) - before).toBeLessThanOrEqual(1);
    }));

  test("asks nothing for a hidden tab, and catches up when it is shown", () =>
    visiting(region.agent.address, async (visitor) => {
      const page = await visitor.open("/ui/jobs");
      // A browser without a window never hides its tabs.
      const hide = (value: boolean) =>
        page.evaluate(`Object.defineProperty(document, "hidden", { value: ${value}, configurable: true });
          document.dispatchEvent(new Event("visibilitychange"))`);
      await shows(page, "job-19");
      await hide(true);
      await sleep(IDLE_MS + 1000);
      const before = await requests("jobs.list");
      await keepChanging("an-unseen-job", 4);
      expect(await requests("jobs.list")).toBe(before);
      await hide(false);
      await shows(page, "an-unseen-job");
    }));

  test("is served by an agent without a server, and continues by itself after the server has been away", async () => {
    writeFileSync(
      join(region.folder, "client.hcl"),
      `client {\n  enabled = true\n  servers = ["127.0.0.1:${region.ports.rpc}"]\n}\n`,
    );
    const client = await AgentProcess.start(
      ["-config", "client.hcl", "-data-dir", join(region.folder, "client")],
      region.folder,
      undefined,
      "answer",
    );
    const visitor = await Visitor.of(browser, client.address);
    try {
      const page = await visitor.open("/ui/jobs");
      await shows(page, "job-19");
      await region.agent.kill();
      await shows(page, "The agent does not answer.", "job-19");
      expect((await fetch(`${client.address}/ui/jobs`)).status).toBe(200);
      await region.restart();
      await region.submit("after-the-restart", 0);
      await shows(page, "after-the-restart");
      await page.getByText("does not answer").first().waitFor({ state: "detached" });
    } finally {
      await Promise.all([visitor.context.close(), client.stop()]);
    }
  });
});
