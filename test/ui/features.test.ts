import { readFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Crowd } from "#test/clients";
import { sampleGpus } from "#test/models";
import { type AllocRow, component, type FederatedRegion, Federation, scriptJob, until } from "#test/support";
import type { Browser, Page } from "#test/tools";
import { launchChromium, portray, shows, Visitor } from "./browser.ts";

/** A simulated node has no introduction token. */
const ADMITS_ANY_NODE = 'server {\n  client_introduction { enforcement = "none" }\n}\n';

function jobWith(more: object, ...script: Parameters<typeof scriptJob>): object {
  return { Job: { ...(scriptJob(...script) as { Job: object }).Job, ...more } };
}

/** Presses the first button with this name, fills its dialog in, and confirms it. */
async function act(page: Page, name: string, values: Readonly<Record<string, string>> = {}): Promise<void> {
  const dialog = page.getByRole("dialog");
  await page.getByRole("main").getByRole("button", { name, exact: true }).first().click();
  for (const [label, value] of Object.entries(values)) await dialog.getByLabel(new RegExp(`^${label}`)).fill(value);
  await dialog.getByRole("button", { name, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

const showsRow = (page: Page, name: RegExp): Promise<void> =>
  page
    .getByRole("row", { name })
    .waitFor()
    .catch(async (cause: Error) => {
      throw new Error(`no row matches ${name}:\n${await page.getByRole("main").innerText()}`, { cause });
    });

describe.skipIf(!component("chromium"))("the web UI", () => {
  let browser: Browser;
  let federation: Federation;
  let eu: FederatedRegion;
  let visitor: Visitor;

  beforeAll(async () => {
    const regions = Federation.start({ regions: ["eu", "us"], hasAccessControl: true, config: () => ADMITS_ANY_NODE });
    [browser, federation] = await Promise.all([launchChromium(), regions]);
    eu = federation.region("eu");
  });
  afterAll(() => Promise.all([browser?.close(), federation?.stop()]));
  beforeEach(async () => void (visitor = await Visitor.of(browser, eu.agent.address, federation.token)));
  afterEach(async () => {
    await visitor.context.close();
    expect(visitor.errors).toEqual([]);
  });

  test("shows the turns of a multi-region rollout, and asks for nothing while a region waits for another", async () => {
    const Multiregion = { Strategy: { MaxParallel: 1 }, Regions: [{ Name: "eu" }, { Name: "us" }] };
    // The first region does not finish its turn during the test.
    const group = { Update: { MinHealthyTime: 240e9 } };
    await eu.call("/v1/jobs", jobWith({ Multiregion }, "web", "exec sleep 3600", { group }));
    const page = await visitor.open("/ui/jobs/web@default");
    await showsRow(page, /^eu Deploying Deployment is running 0 of 1/);
    await showsRow(page, /^us Pending .*waiting for peer region (?!0 of 0)/);
    expect(await portray(page, "multi-region")).toEqual([]);
    await page.goto("/ui/");
    await shows(page, "waiting for peer region");
    await portray(page, "multi-region-overview");
    expect(await page.getByRole("main").getByRole("button").allInnerTexts()).toEqual([]);
    await page.goto("/ui/jobs/web@default");
    await federation.cut("us");
    try {
      await showsRow(page, /^us Unreachable .*last report was: Deployment is pending/);
    } finally {
      await federation.heal("us");
    }
  });

  test("dispatches a job with a payload, and downloads a file of the launch", async () => {
    const ParameterizedJob = { Payload: "required", MetaRequired: ["city"], MetaOptional: ["street"] };
    const script = "(cat local/order; printf '\\377\\0'; echo $NOMAD_META_city) >local/out";
    const task = { DispatchPayload: { File: "order" } };
    await eu.call("/v1/jobs", jobWith({ ParameterizedJob }, "ship", script, { type: "batch", task }));
    const page = await visitor.open("/ui/jobs/ship@default");
    await act(page, "Dispatch", { city: "Lisbon", Payload: "2 cafés" });
    await showsRow(page, /ship\/dispatch-.*Complete/);
    expect(await portray(page, "dispatch")).toEqual([]);
    const launched = await eu.call<(AllocRow & { JobID: string })[]>("/v1/allocations");
    const { ID } = launched.find(({ JobID }) => JobID.startsWith("ship/"))!;
    await page.goto(`/ui/allocations/${ID}/files?path=main/local/out`);
    await shows(page, "This file is not text.");
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: "Download" }).click(),
    ]);
    expect(download.suggestedFilename()).toBe("out");
    expect(readFileSync(await download.path())).toEqual(
      Buffer.concat([Buffer.from("2 cafés"), Buffer.of(255, 0), Buffer.from("Lisbon\n")]),
    );
  });

  test("creates a token that works, and deletes it", async () => {
    await eu.call("/v1/acl/policy/reader", { Name: "reader", Rules: 'namespace "default" { policy = "read" }' });
    const page = await visitor.open("/ui/tokens");
    await act(page, "Create", { Name: "ci", Policies: "reader", Lifetime: "8h" });
    await showsRow(page, /^ci .*reader.*this region in [78] h/);
    const token = await page.getByRole("main").locator(".copyable code").innerText();
    expect((await eu.send("/v1/jobs", undefined, { token })).status).toBe(200);
    expect(await portray(page, "new-token")).toEqual([]);
    await act(page, "Delete");
    await page.getByRole("row", { name: /^ci / }).waitFor({ state: "detached" });
    expect((await eu.send("/v1/jobs", undefined, { token })).status).toBe(403);
  });

  test("shows the state of the autoscaler for a group, with its reason", async () => {
    const check = [{ load: [{ strategy: [{ "fixed-value": [{ value: 3 }] }] }] }];
    const Scaling = { Min: 1, Max: 2, Policy: { check, evaluation_interval: "1s", cooldown: "1s" } };
    const group = { Scaling, Update: { MaxParallel: 0 } };
    await eu.call("/v1/jobs", scriptJob("elastic", "exec sleep 3600", { group }));
    const page = await visitor.open("/ui/jobs/elastic@default");
    await shows(page, "Group work from 1 to 2", "1 to 2 allocations", /^Limited$/);
    expect(await page.getByRole("listitem").filter({ hasText: "evaluated" }).innerText()).toContain("the maximum is 2");
    expect(await portray(page, "autoscaler")).toEqual([]);
  });

  test("lists a job whose task keeps restarting on the overview, with its reason", async () => {
    const RestartPolicy = { Attempts: 2, Delay: 1e8, Interval: 3600e9, Mode: "delay" };
    const group = { RestartPolicy, Update: { MaxParallel: 0 } };
    await eu.call("/v1/jobs", scriptJob("looping", "sleep 0.5; exit 7", { group, task: { RestartPolicy } }));
    await shows(await visitor.open("/ui/"), /Exit Code: 7.* The task keeps restarting\./);
  });

  test("shows CSI volumes and plugins, and why they cannot be used", async () => {
    const task = { Driver: "absent", CSIPluginConfig: { ID: "disks", Type: "node" } };
    await eu.call("/v1/jobs", scriptJob("disks", "", { task }));
    const RequestedCapabilities = [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }];
    const Volumes = [{ ID: "db", PluginID: "disks", ExternalID: "vol-1", RequestedCapabilities }];
    await eu.call("/v1/volume/csi/db", { Volumes });
    const page = await visitor.open("/ui/volumes");
    await showsRow(page, /^db Unavailable The plugin is not healthy on any node. disks 0 0$/);
    await showsRow(page, /^disks Unhealthy .* not needed 0 of 1$/);
    expect(await portray(page, "volumes")).toEqual([]);
  });

  test("shows the devices of a node, and why one cannot be used", async () => {
    const devices = [sampleGpus("A100", "GPU-5f0c19aa-7d1e-4b52-9a3c-0e8d41b7c6f2 GPU-2!")];
    const crowd = await Crowd.join({ servers: [`127.0.0.1:${eu.ports.rpc}`], count: 1, region: "eu", devices });
    try {
      const { ID } = await until("the node is listed", async () =>
        (await eu.call<{ ID: string; Name: string }[]>("/v1/nodes")).find(({ Name }) => Name === "crowd-0"),
      );
      const page = await visitor.open(`/ui/clients/${ID}`);
      await showsRow(page, /acme\/gpu\/A100 GPU-5f0c19aa\S+ Healthy/);
      await showsRow(page, /acme\/gpu\/A100 GPU-2 Unhealthy too hot/);
      expect(await portray(page, "devices")).toEqual([]);
    } finally {
      crowd.leave();
    }
  });
});
