import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { component, drover, IdentityProvider, scriptJob, until } from "#test/support";
import type { Browser, Page } from "#test/tools";
import { launchChromium, portray, shows, violationsOn, Visitor } from "./browser.ts";
import { keyboard, mouse } from "./hands.ts";
import { hostileTexts, INJECTED } from "./hostile.ts";
import { Story } from "./story.ts";
import { hasEnvoy, rolledOut, World } from "./world.ts";

// Each step has its own time limit. The tour of all pages has so many that it takes minutes on a busy machine.
describe.skipIf(!component("chromium"))("the web UI", { timeout: 900_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-ui-"));
  const visitors: Visitor[] = [];
  let browser: Browser;
  let world: World;

  beforeAll(async () => {
    [browser, world] = await Promise.all([launchChromium(), World.start()]);
    await world.populate();
  });
  afterAll(async () => {
    await Promise.all([browser?.close(), world?.federation.stop()]);
    rmSync(folder, { recursive: true });
  });
  afterEach(async () => {
    const gone = visitors.splice(0);
    await Promise.all(gone.map(({ context }) => context.close()));
    expect(gone.flatMap(({ errors }) => errors)).toEqual([]);
  });

  async function open(path: string, token = world.federation.token, region = world.eu): Promise<Page> {
    visitors.push(await Visitor.of(browser, region.agent.address, token));
    return visitors.at(-1)!.open(path);
  }

  const buttons = (page: Page): Promise<string[]> => page.locator("main .button").allInnerTexts();

  test.skipIf(!hasEnvoy)("shows a progressive rollout live, with its weights, charts and verdicts", async () => {
    const load = await world.beginProgressiveRollout();
    const page = await open("/ui/jobs/checkout@default");
    try {
      await shows(page, "Canary (version 1) 25 %", "requires approval", "The step to 50 % needs approval.");
      await shows(page, /^\d \(1 wanted\)$/);
    } finally {
      await load.stop();
    }
    const steps = await page.getByRole("table", { name: "Steps of checkout" }).innerText();
    expect(steps).toMatch(/10 %\s+Pass\s+0 of \d+ failed, p50 \d+ ms[^]*25 %\s+Pass[^]*50 %\s+Waiting/);
    await expect.poll(() => page.locator("figure canvas").count(), { timeout: 30_000 }).toBe(3);
    expect(await buttons(page)).toEqual(expect.arrayContaining(["Approve", "Pause", "Abort"]));
    expect(await portray(page, "rollout")).toEqual([]);
  });

  test("opens each page by its link, without a violation of accessibility rules", async () => {
    const { ID, NodeID, EvalID } = await world.running("storefront", "shop");
    const job = "jobs/storefront@shop";
    const pages: [path: string, picture: string, ...texts: (string | RegExp)[]][] = [
      [
        "",
        "overview",
        "Exit Code: 1",
        /only allocation has no place.*memory/i,
        "Token deploy-bot",
        "Version 0 was submitted",
      ],
      ["jobs", "jobs", "billing", "Exit Code: 1", /has no place/],
      [job, "job", /^2 of 2$/, "any datacenter"],
      ["jobs/search", "", "Group work has no place for 1 allocation."],
      ["jobs/reports%2Fnightly@default", "", "no attempt is left"],
      ["jobs/storefront/allocations?namespace=shop", "", "work[1]"],
      ["jobs/billing@default/deployments?region=ap", "", "Deployment completed successfully", "Timeline"],
      [`${job}/services`, "", "public"],
      [`${job}/evaluations`, "", "job-register"],
      [`${job}/logs`, "logs", "GET /orders/6", "16 lines"],
      [`${job}/definition`, "", '"storefront"'],
      ["allocations", "", "storefront.work[0]", "Exit Code: 1"],
      [`allocations/${ID}`, "allocation", "Task started by client", "Port http"],
      [`allocations/${ID}/files?path=alloc/logs`, "", "main.stdout.0"],
      [`allocations/${ID}/files?path=alloc/logs/main.stderr.0`, "", "cache is cold"],
      [`evaluations?currentEval=${EvalID}`, "", `Evaluation ${EvalID.slice(0, 8)}`, "memory is exhausted on 1 node"],
      ["services", "", "storefront"],
      ["services/storefront?namespace=shop", "", "127.0.0.1:"],
      ["clients", "", "ap-1", "us-1"],
      [`clients/${NodeID}`, "node", "storefront.work[0]", "raw_exec", "of 4 GiB"],
      [`clients/${NodeID}?tab=attributes`, "", "attr.cpu.arch"],
      ["volumes", "", "uploads", "There are no CSI volumes."],
      ["servers", "", "ap-1.ap", "leader"],
      ["regions", "", "1 of 1 ready"],
      ["replication", "", "Authority", "Current"],
      ["variables", "", "app/db"],
      ["variables/var/app/db@shop", "", "password", "hidden"],
      ["quotas", "quotas", "400 MHz of 1 GHz"],
      ["policies?name=reader", "", 'policy = "read"', "Reads the jobs of the shop"],
      ["tokens", "tokens", "deploy-bot"],
      ["settings/tokens", "", "everything"],
      ["jobs/missing@default", "", "has no such job"],
      [`allocations/${ID.slice(0, 8)}`, "", "does not contain a full ID"],
      ["nowhere", "", "no page at this address"],
    ];
    const page = await open("/");
    const violations: string[] = [];
    for (const [path, picture, ...texts] of pages) {
      await page.goto(`/ui/${path}`);
      await shows(page, ...texts);
      violations.push(...(await (picture ? portray(page, picture) : violationsOn(page))));
    }
    expect(violations).toEqual([]);
  });

  test.each([
    ["mouse", mouse],
    ["keyboard", keyboard],
  ])("lets an operator do a day's work by %s", async (name, hands) => {
    const us = world.federation.region("us");
    const page = await open("/ui/", world.federation.token, us);
    const violations: string[] = [];
    const seen = new Set<string>();
    const inspect = async (moment: string): Promise<void> => {
      if (name === "mouse" && !seen.has(moment)) violations.push(...(await portray(page, moment)));
      seen.add(moment);
    };
    await new Story(page, hands(page), us, `by-${name}`, inspect).tell();
    expect(violations).toEqual([]);
    for (const job of [`by-${name}`, `by-${name}-import`])
      await us.call(`/v1/job/${job}?purge=true`, undefined, { method: "DELETE" });
  });

  test("finds objects of any region in the palette, and offers the page's actions and the themes there", async () => {
    const page = await open("/ui/");
    await shows(page, "Needs attention");
    const choose = async (text: string, option: string | RegExp): Promise<void> => {
      await page.keyboard.press("Control+k");
      await page.getByRole("combobox", { name: "Search" }).fill(text);
      await page.getByRole("option", { name: option, selected: true }).waitFor();
      if (text === "billi") expect(await portray(page, "palette")).toEqual([]);
      await page.keyboard.press("Enter");
    };
    await choose("dark", "Use the dark theme");
    await page.reload();
    await shows(page, "Needs attention");
    expect(await page.evaluate("getComputedStyle(document.body).backgroundColor")).toBe("rgb(15, 18, 24)");
    await choose("system", "Use the system theme");
    await choose("billi", /billing.*Job in ap/);
    await shows(page, /^1 of 1$/);
    await choose("restart", "Restart job billing");
    const command = await page.getByRole("dialog").locator(".copyable code").innerText();
    const pasted = await drover(command.split(" ").slice(1), folder, "http://127.0.0.1:1", world.federation.token);
    expect(pasted).toMatchObject({ code: 0 });
  });

  test("pauses, resumes, reverts, restarts, stops and starts a job, and edits a variable", async () => {
    const version = (text: string) =>
      scriptJob("worker", `echo ${text}; exec sleep 3600`, { group: { Update: { Canary: 1, MinHealthyTime: 1e8 } } });
    await world.eu.call("/v1/jobs", version("one"));
    await rolledOut(world.eu, "worker", 0);
    await world.eu.call("/v1/jobs", version("two"));
    const page = await open("/ui/jobs/worker@default");
    const act = async (name: string, ...then: (string | RegExp)[]): Promise<void> => {
      await page.getByRole("main").getByRole("button", { name, exact: true }).last().click();
      for (const field of name === "Set an item" ? ["Key", "Value"] : [])
        await page.getByLabel(field, { exact: true }).fill("host");
      await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await shows(page, ...then);
    };
    await shows(page, "Rollout of version 1");
    await act("Pause", "Deployment is paused");
    await act("Resume", "Deployment is running");
    await act("Fail", "Deployment marked as failed");
    await page.getByRole("link", { name: "Versions" }).click();
    await act("Revert", "Version 2", /echo two.*=>.*echo one/);
    await rolledOut(world.eu, "worker", 2);
    await page.goto("/ui/jobs/worker@default");
    await shows(page, /^1 of 1$/);
    await act("Restart");
    await expect
      .poll(async () => JSON.stringify(await world.eu.call("/v1/job/worker/allocations")), { timeout: 60_000 })
      .toContain('"Restarts":1');
    await act("Stop", "The job is stopped.");
    await act("Start", /^1 of 1$/);
    await act("Stop", "The job is stopped.");
    await act("Purge", "All jobs");
    await page.goto("/ui/variables/var/app/db@shop");
    await act("Set an item", /^host$/);
    expect(await page.content()).not.toContain("hunter2");
    expect(await world.eu.call("/v1/var/app/db?namespace=shop")).toMatchObject({
      Items: { host: "host", password: "hunter2" },
    });
  });

  test("signs in with a token that has few rights, hides what it may not do, and follows changes to it", async () => {
    const token = await world.tokenWith("viewer", 'namespace "shop" { policy = "read" }');
    const page = await open("/ui/jobs/storefront@shop", "");
    await page.getByRole("main").getByRole("link", { name: "Sign in" }).click();
    const signIn = async (secret: string): Promise<void> => {
      await page.getByLabel("Secret ID").fill(secret);
      await page.keyboard.press("Enter");
    };
    await signIn(token.AccessorID);
    await shows(page, "not its Accessor ID");
    expect(await portray(page, "sign-in")).toEqual([]);
    await signIn(token.SecretID);
    await shows(page, /^2 of 2$/);
    await page.getByRole("link", { name: "viewer" }).waitFor();
    expect(await buttons(page)).toEqual([]);
    expect(
      (await page.getByRole("link").allInnerTexts()).filter((text) =>
        /^(Logs|Nodes|Tokens|Servers|Variables)$/.test(text),
      ),
    ).toEqual([]);
    await world.tokenWith("viewer", 'namespace "shop" {\npolicy = "read"\ncapabilities = ["scale-job"]\n}');
    await expect.poll(() => buttons(page), { timeout: 30_000 }).toEqual(["Scale"]);
    await page.goto("/ui/clients");
    await shows(page, "Your token does not allow this.", 'node { policy = "read" }');
    await page.goto("/ui/");
    await shows(page, "Everything runs as it should.", "valid only in the region that issued it");
    expect(await page.getByRole("main").innerText()).not.toMatch(/search|nightly|deploy-bot|Nodes ready/);
    await world.eu.call(`/v1/acl/token/${token.AccessorID}`, undefined, { method: "DELETE" });
    await shows(page, "Your token no longer works.", "Sign in to see this.");
  });

  test("signs in with the link of `drover ui -authenticate`, and keeps no secret in the address", async () => {
    const { out } = await drover(
      ["ui", "-authenticate", "-show-url"],
      folder,
      world.eu.agent.address,
      world.federation.token,
    );
    const page = await open(/http\S+ott=\S+/.exec(out)![0], "");
    await shows(page, "Token deploy-bot");
    expect([page.url(), await page.evaluate("history.length")]).toEqual([`${world.eu.agent.address}/ui/`, 2]);
  });

  test("asks before a link replaces the token of a user who is signed in", async () => {
    const page = await open("/ui/", world.federation.token);
    const asked = page.waitForEvent("dialog");
    await page.goto("/ui/?ott=of-somebody-else");
    expect((await asked).message()).toContain("You are already signed in.");
    await shows(page, "Token deploy-bot");
    // The visitor declines every dialog, and notes it as an error.
    expect(visitors.at(-1)!.errors.splice(0)).toEqual(["a script opened a dialog"]);
    expect(page.url()).toBe(`${world.eu.agent.address}/ui/`);
  });

  test("signs in at an OIDC provider, and returns to the page", async () => {
    const [provider, redirect] = [new IdentityProvider(folder), `${world.eu.agent.address}/ui/settings/tokens`];
    await provider.start([{ client_id: "ui", token_endpoint_auth_method: "none", redirect_uris: [redirect] }]);
    const Config = {
      OIDCDiscoveryURL: provider.issuer,
      DiscoveryCaPem: [provider.certificate],
      OIDCClientID: "ui",
      AllowedRedirectURIs: [redirect],
      ClaimMappings: { sub: "user" },
    };
    await world.eu.call("/v1/acl/auth-method", {
      Name: "sso",
      Type: "OIDC",
      TokenLocality: "local",
      MaxTokenTTL: "1h",
      TokenNameFormat: "${value.user}",
      Config,
    });
    await world.eu.call("/v1/acl/binding-rule", { AuthMethod: "sso", BindType: "policy", BindName: "reader" });
    const page = await open("/ui/jobs/storefront@shop", "");
    // The forms of the provider ask for a font from the internet.
    await page.route(/fonts\.googleapis/, (route) => route.fulfill({ contentType: "text/css", body: "" }));
    await page.route(/localhost:\d+\/favicon/, (route) => route.fulfill({ status: 204 }));
    await page.getByRole("main").getByRole("link", { name: "Sign in" }).click();
    await page.getByRole("button", { name: "Sign in with sso" }).click();
    await page.locator("[name=login]").fill("ada");
    await page.locator("[name=password]").fill("any");
    await page.getByRole("button", { name: "Sign-in" }).click();
    await page.getByRole("button", { name: "Continue" }).click();
    await page
      .getByRole("link", { name: "ada" })
      .waitFor()
      .finally(() => provider.stop());
    await shows(page, /^2 of 2$/);
    expect(page.url()).toBe(`${world.eu.agent.address}/ui/jobs/storefront@shop`);
  });

  test("executes none of 2,000 hostile names, log lines and file names", async () => {
    const [lines, files, keys, jobs] = [
      hostileTexts(1000),
      hostileTexts(700, true),
      hostileTexts(290),
      hostileTexts(10, true).map((text) => text.replaceAll(" ", "+")),
    ];
    writeFileSync(join(folder, "lines"), `${lines.join("\n")}\n\u001b[31m\u202ered\u001b[0m\n`);
    writeFileSync(join(folder, "files"), files.join("\0"));
    const script = `cd local; xargs -0 -n 1000 touch -- <${folder}/files; cp ${folder}/lines page.html; cat page.html; exec sleep 3600`;
    for (const [at, id] of jobs.entries()) {
      const { Job } = scriptJob(id, script, { count: at === 0 ? 1 : 0, group: { Name: id } }) as { Job: object };
      const UI = {
        Description: lines.slice(0, 10).join(" "),
        Links: lines.slice(0, 10).map((text) => ({ Label: text, URL: text })),
      };
      await world.eu.call("/v1/jobs", { Job: { ...Job, UI, Meta: { [id]: id } } });
    }
    await world.eu.call("/v1/var/hostile", { Items: Object.fromEntries(keys.map((key) => [key, key])) });
    const { ID } = await world.running(jobs[0]!);
    const page = await open("/ui/jobs");
    /** Scrolls through a list until each text has been on the page literally. */
    const reads = async (texts: readonly string[]): Promise<void> => {
      const unseen = new Set(texts);
      await until(
        `${page.url()} shows every text`,
        async () => {
          const shown = await page.evaluate<string>(`new Promise((resolve) => {
          const frame = document.querySelector(".lines") ?? document.scrollingElement;
          frame.scrollTop = frame.scrollTop + frame.clientHeight >= frame.scrollHeight - 1 ? 0 : frame.scrollTop + 900;
          requestAnimationFrame(() => setTimeout(() => resolve(document.querySelector(${JSON.stringify(INJECTED)}) || window.owned !== undefined ? "owned" : document.body.textContent)));
        })`);
          expect(shown).not.toBe("owned");
          for (const text of unseen) if (shown.includes(text)) unseen.delete(text);
          return unseen.size === 0;
        },
        60_000,
        0,
      );
    };
    await reads(jobs);
    for (const id of jobs) {
      await page.getByRole("link", { name: id, exact: true }).click();
      await reads([id, `meta.${id}`, `(${lines[4]})`]);
      await page.goBack();
    }
    const visit = (path: string, texts: readonly string[]) => page.goto(`/ui/${path}`).then(() => reads(texts));
    await visit(`allocations/${ID}/logs`, [...lines, "|red"]);
    await visit(`allocations/${ID}/files?path=main/local/page.html`, lines.slice(0, 20));
    await visit(`allocations/${ID}/files?path=main/local`, files);
    await visit("variables/var/hostile@default", keys);
    await visit("", [jobs[0]!]);
    for (const id of jobs)
      await world.eu.call(`/v1/job/${encodeURIComponent(id)}?purge=true`, undefined, { method: "DELETE" });
  });

  test("shows a region that is cut off with the age of its data, stays live for the others, and recovers", async () => {
    const overview = await open("/ui/");
    const job = await visitors[0]!.open("/ui/jobs/billing@default?region=ap");
    await Promise.all([shows(overview, "Needs attention"), shows(job, /^1 of 1$/)]);
    await world.federation.cut("ap");
    await world.eu.call(
      "/v1/jobs?region=us",
      scriptJob("late", "true", { task: { Resources: { CPU: 100, MemoryMB: 8192 } } }),
    );
    await shows(overview, /Region ap does not answer.*You see its state from (just now|\d+ \w+ ago)/, /^late$/);
    await shows(job, /Region ap does not answer.*You see its state from/, /^1 of 1$/);
    expect(await portray(overview, "cut-off")).toEqual([]);
    const jobs = await visitors[0]!.open("/ui/jobs");
    await jobs.getByRole("row", { name: /billing.*last known/ }).waitFor();
    await world.federation.heal("ap");
    for (const page of [overview, job, jobs])
      await page.getByText("Region ap does not answer").waitFor({ state: "detached" });
  });
});
