import { describe, expect, test } from "vitest";
import {
  awaitsApproval,
  type Deployment,
  deploymentFailureText,
  type DeploymentState,
  type DeploymentStatus,
  Namespace,
  type Progressive,
  ProgressiveCheck,
  ProgressiveQuery,
  type ProgressiveState,
  type TaskGroup,
  trafficDescription,
} from "#core/model";
import { Progression } from "#core/progressive";
import { empty } from "#core/schema";
import { ManualTime } from "#test/clients";
import { RolloutWorld } from "#test/models";
import { SimulatedCallers } from "./callers.ts";
import { defaultBlock, meshJob } from "./jobs.ts";

/** A region in which version 1 of `api`, which has four instances, has just been submitted. */
class Rollout {
  readonly world = new RolloutWorld(3);
  readonly time = new ManualTime();
  readonly callers = new SimulatedCallers(this.world, this.time);
  readonly id: string;
  /** Each entry shows the share of the canaries, and the live allocations by their parts. */
  readonly history: string[] = [];

  constructor(settings: Partial<Progressive> = {}) {
    const block = { ...defaultBlock, steps: [25, 50, 100], intervalNs: 2e9, warmUpNs: 0, maxHoldNs: 20e9, ...settings };
    this.world.fate = () => ({ healthyAfter: 2 });
    this.world.register(meshJob("api", "old", 4, block));
    this.world.pass(5).register(meshJob("api", "new", 4, block));
    this.id = this.world.store.latestDeployment("default", "api")?.id ?? "";
  }

  get deployment(): Deployment {
    return this.world.store.deployments.get(this.id) as Deployment;
  }

  get state() {
    return this.deployment.taskGroups?.["web"]?.progressive;
  }

  get instances(): string {
    const { store } = this.world;
    const live = store.allocations.ofJob("default", "api").filter((slot) => store.allocations.isLiveAt(slot));
    const parts = live.map((slot) => store.controlAt(slot).trial?.role ?? `v${store.allocations.jobAt(slot).version}`);
    return [...new Set(parts)]
      .sort()
      .map((part) => `${parts.filter((each) => each === part).length} ${part}`)
      .join(", ");
  }

  async pass(seconds: number, isOver = (): boolean => false): Promise<void> {
    for (let left = seconds; left > 0 && !isOver(); left--) {
      this.callers.report();
      for (const step of [() => this.time.pass(500), () => this.time.pass(500), () => void this.world.pass(1)]) {
        await step();
        const line = `${this.callers.canaryPercent} %: ${this.instances}`;
        if (line !== this.history.at(-1)) this.history.push(line);
      }
    }
  }

  async reach(phase: string, percent?: number): Promise<void> {
    const isThere = (): boolean =>
      this.state?.phase === phase && (percent ?? this.state.canaryPercent) === this.state.canaryPercent;
    await this.pass(120, isThere);
    expect(this.state?.phase, this.state?.message).toBe(phase);
  }

  async finish(): Promise<string> {
    await this.reach("ended");
    await this.pass(5);
    return this.deployment.statusDescription;
  }

  setStatus(status: DeploymentStatus): void {
    const rest = { statusDescription: status, revertTo: null, evaluation: null, trackedVersions: 6 };
    this.world.apply({ name: "deploymentStatus", payload: { deploymentId: this.id, status, ...rest } });
  }
}

describe("a progressive deployment", () => {
  test("gives each step its instances before its traffic, and stops the old version last", async () => {
    const rollout = new Rollout();
    expect(await rollout.finish()).toBe("Deployment completed successfully");
    expect(rollout.history.filter((line) => !line.endsWith("4 v0, 4 v1"))).toEqual([
      "0 %: 1 baseline, 1 canary, 4 v0",
      "25 %: 1 baseline, 1 canary, 4 v0",
      "25 %: 2 baseline, 2 canary, 4 v0",
      "50 %: 2 baseline, 2 canary, 4 v0",
      "50 %: 2 baseline, 4 canary, 4 v0",
      "100 %: 2 baseline, 4 canary, 4 v0",
      "100 %: 4 canary, 4 v0",
      "100 %: 4 admitted, 4 v0",
      "100 %: 4 v1",
      "0 %: 4 v1",
    ]);
    expect(rollout.state?.steps?.map(({ verdict }) => verdict)).toEqual(["pass", "pass", "pass"]);
  });

  test("takes the traffic from a bad version, waits for the callers, and only then reverts", async () => {
    const rollout = new Rollout();
    rollout.callers.behaviour = { errorRate: 0.05, slowness: 1 };
    rollout.callers.tamper = (report) => ({ ...report, appliedPercent: 25 });
    await rollout.reach("withdrawing");
    await rollout.pass(10);
    expect([rollout.deployment.status, rollout.history.at(-1)]).toEqual(["running", "0 %: 1 baseline, 1 canary, 4 v0"]);
    rollout.callers.tamper = (report) => report;
    expect(await rollout.finish()).toMatch(/^Failed due to api: \d+ of \d+ failed.* - rolling back to job version 0$/);
    expect(rollout.instances).toBe("4 v2");
    expect(deploymentFailureText(rollout.deployment)).toMatch(/^service api: \d+ of/);
  });

  test("holds the last step while answers are slow, because there is no baseline to compare with", async () => {
    const rollout = new Rollout();
    await rollout.reach("shifting", 100);
    rollout.callers.behaviour = { errorRate: 0, slowness: 3 };
    await rollout.pass(5);
    expect(rollout.state?.steps?.[2]?.verdict).toBe("inconclusive");
    rollout.callers.behaviour = { errorRate: 0, slowness: 1 };
    expect(await rollout.finish()).toBe("Deployment completed successfully");
  });

  test.each([
    ["has no requests", { perSecond: 0 }, "still inconclusive after 20 s: no traffic"],
    [
      "is not acknowledged",
      { tamper: (report: object) => ({ ...report, appliedPercent: 0 }) },
      "not applied by front in allocation",
    ],
    [
      "is reported for an unknown allocation",
      { tamper: (report: object) => ({ ...report, allocId: "x" }) },
      "no caller is measured",
    ],
    [
      "is reported for a service without a proxy",
      { tamper: (report: object) => ({ ...report, service: "x" }) },
      "no caller is measured",
    ],
  ])("never promotes a step that %s", async (_, change, reason) => {
    const rollout = new Rollout();
    Object.assign(rollout.callers, change);
    expect(await rollout.finish()).toContain(reason);
  });

  test("ignores the reports of another node, and of a namespace that the job does not trust", async () => {
    const rollout = new Rollout();
    const { world } = rollout;
    const { allocations, nodes } = world.store;
    world.apply({ name: "namespacePut", payload: { namespace: empty(Namespace, { name: "other" }) } });
    world.register({ ...meshJob("liar", "", 1, null), namespace: "other" });
    const [liar = -1] = allocations.ofJob("other", "liar");
    expect(liar).not.toBe(-1);
    rollout.callers.tamper = (report) => {
      const forged = { ...report, canary: { ...report.canary, completed: 1000, errors: 1000 } };
      rollout.callers.driver.hear("another node", [forged]);
      const own = { ...forged, allocId: allocations.idAt(liar), service: "liar" };
      rollout.callers.driver.hear(nodes.idAt(allocations.columns.node.get(liar)), [own]);
      return report;
    };
    expect(await rollout.finish()).toBe("Deployment completed successfully");
  });

  test.each(["preparing", "measuring", "waiting", "admitting", "retiring"])(
    "survives a new leader in the phase %s",
    async (phase) => {
      const rollout = new Rollout({ gates: [50] });
      const { callers, world } = rollout;
      let isSlow = true;
      // The last phases would otherwise be over before the test looks.
      callers.tamper = (report) => ({
        ...report,
        hiddenCanaries: Number(isSlow && phase === "admitting"),
        healthyOthers: isSlow ? 1 : 0,
      });
      const approve = () =>
        rollout.reach("waiting").then(() => Promise.resolve(callers.driver.obey(rollout.id, "approve", [])));
      const isLate = phase === "admitting" || phase === "retiring";
      if (isLate) await approve();
      await rollout.reach(phase);
      const before = rollout.state?.canaryPercent;
      world.restart();
      callers.lead();
      isSlow = false;
      await rollout.pass(1);
      expect(rollout.state?.canaryPercent).toBe(before);
      if (!isLate) await approve();
      expect(await rollout.finish()).toBe("Deployment completed successfully");
    },
  );

  test("keeps its share while it is paused, and obeys skip and abort", async () => {
    const rollout = new Rollout();
    const obey = (command: "skip" | "approve" | "abort") => rollout.callers.driver.obey(rollout.id, command, []);
    await rollout.reach("measuring");
    rollout.setStatus("paused");
    await rollout.pass(60);
    expect([rollout.state?.phase, rollout.state?.canaryPercent]).toEqual(["measuring", 25]);
    rollout.setStatus("running");
    rollout.callers.perSecond = 0;
    expect(await obey("approve")).toMatchObject({ failure: { message: "can't approve: no step waits for approval" } });
    const promotion = { deploymentId: rollout.id, all: true, groups: null, evaluation: null };
    expect(rollout.world.apply({ name: "deploymentPromotion", payload: promotion }).outcome.ok).toBe(false);
    await obey("skip");
    await rollout.reach("measuring", 50);
    await obey("abort");
    expect(rollout.callers.canaryPercent).toBe(0);
    expect(await rollout.finish()).toBe("Deployment was aborted - rolling back to job version 0");
    expect(rollout.state?.steps?.[0]?.verdict).toBe("skipped");
  });

  test("awaits an approval only when no other group is in a step", async () => {
    const rollout = new Rollout({ gates: [50] });
    await rollout.reach("measuring");
    const measuring = rollout.deployment.taskGroups?.["web"] as DeploymentState;
    await rollout.reach("waiting");
    const waiting = rollout.deployment.taskGroups?.["web"] as DeploymentState;
    const passed = {
      ...waiting,
      progressive: waiting.progressive && { ...waiting.progressive, phase: "passed" as const },
    };
    const awaitsBeside = (other: DeploymentState): boolean =>
      awaitsApproval({ ...rollout.deployment, taskGroups: { waiting, other } });
    expect([measuring, waiting, passed].map(awaitsBeside)).toEqual([false, true, true]);
    expect(trafficDescription({ waiting, other: waiting })).toBe(
      "Deployment is running with 25 % of the traffic of api, 25 % of the traffic of api and requires approval",
    );
  });

  test("keeps saying how to open a gate while it judges the current share", async () => {
    const rollout = new Rollout({ gates: [50] });
    await rollout.reach("waiting");
    rollout.callers.perSecond = 0;
    await rollout.pass(90);
    expect(rollout.state?.message).toMatch(/^waiting: for approval before 50 %: drover deployment approve \w{8}$/);
  });

  test("refuses a command that names an unknown group, and lists the groups", async () => {
    const rollout = new Rollout({ gates: [50] });
    await rollout.reach("waiting");
    expect(await rollout.callers.driver.obey(rollout.id, "approve", ["web", "wbe"])).toMatchObject({
      failure: { message: `can't approve: no group "wbe" moves traffic in steps`, hint: "these groups do: web" },
    });
    expect(rollout.state?.phase).toBe("waiting");
  });

  test("records a further check that ends the rollout as the verdict of its step", async () => {
    const rollout = new Rollout();
    await rollout.reach("measuring");
    const { deployment, state, time, world } = rollout;
    const group = world.store.job("default", "api")?.taskGroups?.[0] as TaskGroup;
    const stored = deployment.taskGroups?.["web"] as DeploymentState;
    const prometheus = empty(ProgressiveQuery, { address: "http://prometheus", query: "failures", below: 1 });
    const checks = [empty(ProgressiveCheck, { name: "orders", prometheus })];
    const block = { ...(group.update?.progressive as Progressive), checks };
    const progression = new Progression(deployment, group, block, state as ProgressiveState, time.nowMs());
    rollout.callers.tamper = (report) => {
      progression.callers.add("front.web", report, time.nowMs());
      return undefined;
    };
    for (let left = 20; left > 0; left--) {
      rollout.callers.report();
      await time.pass(1000);
      progression.turn({ deployment, stored, unreachable: () => [], pauseMs: 1000, nowMs: time.nowMs() });
      for (const run of progression.takeEffects().checks)
        progression.take({ ...run, type: "checked", outcome: { verdict: "fail", reason: "too many" } }, time.nowMs());
    }
    expect(progression.update(stored, 0, time.nowMs())?.progressive.steps?.[0]).toMatchObject({
      verdict: "fail",
      reason: "the check orders: too many",
    });
  });

  test("fails when a canary fails, but replaces a baseline instance that is lost", async () => {
    const lost = new Rollout();
    await lost.reach("measuring");
    const { store } = lost.world;
    const slot = store.allocations
      .ofJob("default", "api")
      .find((each) => store.controlAt(each).trial?.role === "baseline");
    lost.world.loseNode(Number(store.nodes.at(store.allocations.columns.node.get(slot ?? 0))?.name.slice(-1)));
    expect(lost.instances).toBe("1 baseline, 1 canary, 4 v0");
    const crashing = new Rollout();
    crashing.world.fate = (version) => ({ healthyAfter: 2, ...(version === 1 && { failsAfter: 3 }) });
    expect(await crashing.finish()).toContain("a canary has failed or is unhealthy");
  });

  test("hides admitted canaries again when it takes their traffic away", async () => {
    const rollout = new Rollout();
    rollout.callers.tamper = (report) => ({ ...report, hiddenCanaries: 1 });
    await rollout.reach("admitting");
    await rollout.callers.driver.obey(rollout.id, "abort", []);
    expect([rollout.state?.phase, rollout.instances]).toEqual(["withdrawing", "4 canary, 4 v0"]);
  });

  test("waits for the callers of the previous leader before it stops the old version", async () => {
    const rollout = new Rollout();
    rollout.callers.tamper = (report) => ({ ...report, hiddenCanaries: 1 });
    await rollout.reach("admitting");
    rollout.callers.tamper = () => undefined;
    rollout.callers.lead();
    await rollout.pass(15);
    expect([rollout.state?.phase, rollout.instances]).toEqual(["admitting", "4 admitted, 4 v0"]);
    expect(await rollout.finish()).toBe("Deployment completed successfully");
  });

  test("moves the traffic back before it fails at its progress deadline", async () => {
    const rollout = new Rollout();
    // The driver compares its clock with the deadlines that the world has set.
    rollout.time.adjust(rollout.deployment.createTimeMs);
    await rollout.reach("measuring");
    rollout.world.fate = () => ({});
    rollout.callers.tamper = (report) => ({ ...report, appliedPercent: 25 });
    await rollout.reach("withdrawing");
    await rollout.pass(10);
    expect([rollout.deployment.status, rollout.history.at(-1)]).toEqual(["running", "0 %: 2 baseline, 2 canary, 4 v0"]);
    rollout.callers.tamper = (report) => report;
    expect(await rollout.finish()).toBe("Failed due to api: progress deadline - rolling back to job version 0");
  });

  test("skips the last step only when its shares are acknowledged, or when nobody calls the service", async () => {
    const rollout = new Rollout();
    rollout.callers.tamper = (report) => ({ ...report, appliedPercent: Math.min(50, report.appliedPercent ?? 0) });
    await rollout.reach("shifting", 100);
    await rollout.pass(2);
    expect(await rollout.callers.driver.obey(rollout.id, "skip", [])).toMatchObject({
      failure: { message: "can't skip: the shares of the last step are not in force yet" },
    });
    const lone = new Rollout();
    lone.callers.tamper = () => undefined;
    for (const percent of [25, 50, 100]) {
      await lone.reach("shifting", percent);
      await lone.pass(1);
      expect(lone.state?.message).toMatch(/fails after 20 s \(max_hold\) unless `drover deployment skip \w{8}`/);
      expect((await lone.callers.driver.obey(lone.id, "skip", [])).ok).toBe(true);
    }
    expect(await lone.finish()).toBe("Deployment completed successfully");
  });

  test("does not stay stranded under a new leader when no caller is left", async () => {
    const rollout = new Rollout();
    rollout.callers.behaviour = { errorRate: 0.05, slowness: 1 };
    rollout.callers.tamper = (report) => ({ ...report, healthyOthers: 0 });
    await rollout.reach("stranded");
    rollout.callers.tamper = () => undefined;
    rollout.callers.lead();
    expect(await rollout.finish()).toMatch(/rolling back to job version 0$/);
  });

  test("leaves neither a split nor a baseline behind when another version supersedes it", async () => {
    const rollout = new Rollout();
    await rollout.reach("measuring");
    rollout.world.register(meshJob("api", "old", 4, null));
    expect([rollout.state?.phase, rollout.callers.canaryPercent, rollout.instances]).toEqual(["ended", 0, "4 v2"]);
  });
});
