import { describe, expect, test } from "vitest";
import { Canary, parseState, startState } from "./mod.ts";
import { fresh, plan, World } from "./transcript.ts";

describe("a rollout", () => {
  test("promotes a version that is as good as stable, and passes each step once 1 % of errors is ruled out", () => {
    expect(new World().run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check inconclusive: 0 of 200 failed: 1 % not excluded
        27 s check inconclusive: 0 of 400 failed: 1 % not excluded
        37 s check inconclusive: 0 of 600 failed: 1 % not excluded
        47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        48 s applied 1 of 1 callers
        53 s measuring a check every 10 s
        63 s check pass: 2 of 2000 failed: 1 % is excluded
        63 s weights v1=0 v2=100
        64 s applied 1 of 1 callers
        69 s measuring a check every 10 s
        79 s check pass: 4 of 4000 failed: 1 % is excluded
        79 s ended promoted: v2 has passed every step; splitter removed
      "
    `);
  });

  test("rolls back a version with 5 % errors at the first conclusive check", () => {
    const world = new World();
    world.v2.failsEvery = 20;
    expect(world.run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check fail: 10 of 200 failed: at least 1 % rather than 0.11 %
        17 s withdrawing 10 of 200 failed: at least 1 % rather than 0.11 %
        17 s weights v1=100 v2=0
        18 s ended rolled-back: 10 of 200 failed: at least 1 % rather than 0.11 %
      "
    `);
  });

  test("rolls back a version that takes twice as long to answer", () => {
    const world = new World();
    world.v2.latencyMs = 24;
    expect(world.run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check fail: slower: median 25 ms, stable 13 ms
        17 s withdrawing slower: median 25 ms, stable 13 ms
        17 s weights v1=100 v2=0
        18 s ended rolled-back: slower: median 25 ms, stable 13 ms
      "
    `);
  });

  test("rolls back a version that exceeds an absolute limit, even without errors", () => {
    const world = new World({ maxP99Ms: 10 });
    expect(world.run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check fail: the 99th percentile is above 10 ms
        17 s withdrawing the 99th percentile is above 10 ms
        17 s weights v1=100 v2=0
        18 s ended rolled-back: the 99th percentile is above 10 ms
      "
    `);
  });

  test("stays inconclusive with too little traffic, and is rolled back after max-hold", () => {
    const world = new World();
    world.perSecond = 20;
    expect(world.run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check inconclusive: 0 of 10 failed: 1 % not excluded; latency undecided after 10 answers
        27 s check inconclusive: 0 of 20 failed: 1 % not excluded
        37 s check inconclusive: 0 of 30 failed: 1 % not excluded
        47 s check inconclusive: 0 of 40 failed: 1 % not excluded
        57 s check inconclusive: 0 of 50 failed: 1 % not excluded
        67 s check inconclusive: 0 of 60 failed: 1 % not excluded
        67 s withdrawing still inconclusive after 60 s: 0 of 60 failed: 1 % not excluded
        67 s weights v1=100 v2=0
        68 s ended rolled-back: still inconclusive after 60 s: 0 of 60 failed: 1 % not excluded
      "
    `);
  });

  test("stays inconclusive without any traffic, and is never promoted", () => {
    const world = new World({ maxHoldMs: 20_000 });
    world.perSecond = 0;
    expect(world.run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check inconclusive: no traffic
        27 s check inconclusive: no traffic
        27 s withdrawing still inconclusive after 20 s: no traffic
        27 s weights v1=100 v2=0
        28 s ended rolled-back: still inconclusive after 20 s: no traffic
      "
    `);
  });

  test("tolerates as many failed checks as the plan allows, and starts to count again after each", () => {
    const world = new World({ failedChecks: 1 });
    world.v2.failsEvery = 20;
    expect(world.run(200).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        17 s check fail: 10 of 200 failed: at least 1 % rather than 0.11 %
        27 s check fail: 10 of 200 failed: at least 1 % rather than 0.11 %
        27 s withdrawing 10 of 200 failed: at least 1 % rather than 0.11 %
        27 s weights v1=100 v2=0
        28 s ended rolled-back: 10 of 200 failed: at least 1 % rather than 0.11 %
      "
    `);
  });
});

describe("a rollout is rolled back at once", () => {
  test("when a caller's proxy refuses the configuration", () => {
    const world = new World().run(10);
    expect(world.set({ refusal: "unknown cluster v2" }).run(5).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        11 s withdrawing web refused the configuration: unknown cluster v2
        11 s weights v1=100 v2=0
        12 s ended rolled-back: web refused the configuration: unknown cluster v2
      "
    `);
  });

  test("when the new version has no healthy endpoint, even during a pause", () => {
    const world = new World().run(10).command("pause").run(2);
    const { canary } = world.reading;
    expect(world.set({ canary: { ...canary, healthy: 0 } }).run(5).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        10 s > pause
        10 s paused the shares stay as they are; serious problems still end the canary
        13 s withdrawing web has no healthy endpoint of the new version
        13 s weights v1=100 v2=0
        14 s ended rolled-back: web has no healthy endpoint of the new version
      "
    `);
  });

  test("before the new version gets a request, if it has no healthy endpoint", () => {
    const world = new World().set({ canary: { ...fresh, healthy: 0 } });
    expect(world.run(5).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s withdrawing web has no healthy endpoint of the new version
         1 s weights v1=100 v2=0
         2 s ended rolled-back: web has no healthy endpoint of the new version
      "
    `);
    expect(world.reading.canary.started).toBe(0);
  });

  test("when the new version loses its last healthy endpoint while the first step waits for approval", () => {
    const world = new World({ gates: [5] }).run(5).set({ canary: { ...fresh, healthy: 0 } });
    expect(world.run(5).command("approve").text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s waiting for approval before 5 %: mesh canary approve api
         6 s withdrawing web has no healthy endpoint of the new version
         6 s weights v1=100 v2=0
         7 s ended rolled-back: web has no healthy endpoint of the new version
         7 s > approve
         7 s ignored approve: too late in the phase ended
      "
    `);
    expect(world.reading.canary.started).toBe(0);
  });

  test("when a proxy excludes all endpoints of the new version because of their errors", () => {
    const world = new World().run(10);
    const { canary } = world.reading;
    expect(
      world
        .set({ canary: { ...canary, healthy: 0, ejected: 1 } })
        .run(5)
        .lines.at(-1),
    ).toMatchInlineSnapshot(
      `"  12 s ended rolled-back: web excludes every endpoint of the new version because of errors"`,
    );
  });

  test("when a caller does not apply new shares in time", () => {
    const world = new World().run(10);
    world.ignoresShares = true;
    expect(world.run(100).lines.slice(-5).join("\n")).toMatchInlineSnapshot(`
      "  47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        77 s withdrawing the shares are not in force after 30 s: not applied by web
        77 s weights v1=100 v2=0
       107 s ended rolled-back: the shares are not in force after 30 s: not applied by web; not every caller here has the shares yet"
    `);
  });
});

describe("while stable has no healthy endpoint", () => {
  const last = { steps: [100], maxHoldMs: 20_000 };

  test("a failed rollout keeps its shares, even after a takeover, and returns to stable once stable recovers", () => {
    const world = new World(last).run(10);
    world.v2.failsEvery = 20;
    world.set({ stable: { ...world.reading.stable, healthy: 0 } }).run(30);
    expect(world.percent).toBe(100);
    world.command("abort").replaceController(20).run(30);
    expect(world.percent).toBe(100);
    world.set({ stable: { ...world.reading.stable, healthy: 1 } }).run(5);
    expect(world.lines.slice(5).join("\n")).toMatchInlineSnapshot(`
      "   7 s measuring a check every 10 s
        17 s check fail: 318 of 4000 failed: at least 1 % rather than 0.1 %
        17 s withdrawing 318 of 4000 failed: at least 1 % rather than 0.1 %; v1 has no healthy endpoint, so the shares stay until it has one
        40 s > abort
        40 s ignored abort: v1 has no healthy endpoint, so the shares stay until it has one
        60 s resumed-by-successor in phase stranded
        60 s weights v1=0 v2=100
        91 s weights v1=100 v2=0
        92 s ended rolled-back: 318 of 4000 failed: at least 1 % rather than 0.1 %"
    `);
  });

  test("a rollout returns to stable if the new version has no healthy endpoint either", () => {
    const world = new World(last).run(10);
    const { canary, stable } = world.reading;
    world.set({ stable: { ...stable, healthy: 0 }, canary: { ...canary, healthy: 0 } }).run(5);
    expect(world.percent).toBe(0);
  });
});

describe("while Consul is unreachable", () => {
  test("the 30 s deadline for applying new shares is suspended, and restarts when Consul answers again", () => {
    const world = new World().run(47).loseConsul(30);
    world.ignoresShares = true;
    world.run(29);
    world.ignoresShares = false;
    expect(world.run(2).lines.slice(8).join("\n")).toMatchInlineSnapshot(`
      "  37 s check inconclusive: 0 of 600 failed: 1 % not excluded
        47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        47 s > Consul is away for 30 s
       107 s applied 1 of 1 callers"
    `);
  });

  test("repeatedly, a step waits at most max-hold for its shares, but a rollback waits without that limit", () => {
    const world = new World().run(47);
    world.ignoresShares = true;
    world.loseConsul(25).run(20).loseConsul(10).run(20);
    expect(world.loseConsul(90).run(40).lines.slice(8).join("\n")).toMatchInlineSnapshot(`
      "  37 s check inconclusive: 0 of 600 failed: 1 % not excluded
        47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        47 s > Consul is away for 25 s
        92 s > Consul is away for 10 s
       107 s withdrawing the shares are not in force after 60 s, in part without Consul: not applied by web
       107 s weights v1=100 v2=0
       122 s > Consul is away for 90 s
       242 s ended rolled-back: the shares are not in force after 60 s, in part without Consul: not applied by web; not every caller here has the shares yet"
    `);
  });

  test("for longer than max-hold, a step continues if its shares are in force, and is rolled back otherwise", () => {
    const applied = new World().run(47);
    expect(applied.canary.state.phase).toBe("shifting");
    expect(applied.loseConsul(100).run(10).lines.slice(8).join("\n")).toMatchInlineSnapshot(`
      "  37 s check inconclusive: 0 of 600 failed: 1 % not excluded
        47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        47 s > Consul is away for 100 s
       148 s applied 1 of 1 callers
       153 s measuring a check every 10 s"
    `);
    const behind = new World().run(47);
    behind.ignoresShares = true;
    expect(behind.loseConsul(100).run(1).lines.slice(8).join("\n")).toMatchInlineSnapshot(`
      "  37 s check inconclusive: 0 of 600 failed: 1 % not excluded
        47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        47 s > Consul is away for 100 s
       148 s withdrawing the shares are not in force after 101 s, in part without Consul: not applied by web
       148 s weights v1=100 v2=0"
    `);
  });

  test("proxies go on counting; their requests are judged afterwards, and max-hold still applies", () => {
    const world = new World().run(20);
    world.perSecond = 20;
    expect(world.loseConsul(100).run(3).lines.slice(5).join("\n")).toMatchInlineSnapshot(`
      "   7 s measuring a check every 10 s
        17 s check inconclusive: 0 of 200 failed: 1 % not excluded
        20 s > Consul is away for 100 s
       121 s check inconclusive: 0 of 361 failed: 1 % not excluded
       121 s withdrawing still inconclusive after 60 s: 0 of 361 failed: 1 % not excluded
       121 s weights v1=100 v2=0
       122 s ended rolled-back: still inconclusive after 60 s: 0 of 361 failed: 1 % not excluded"
    `);
  });
});

describe("commands", () => {
  test("a pause keeps the shares and does not count towards max-hold, and requests during it are not judged", () => {
    const world = new World().run(12).command("pause").run(100).command("pause").command("resume").run(15);
    expect(world.command("abort").run(5).text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 50, 100 %
         0 s weights v1=100 v2=0
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         7 s measuring a check every 10 s
        12 s > pause
        12 s paused the shares stay as they are; serious problems still end the canary
       112 s > pause
       112 s > resume
       112 s resumed
       122 s check inconclusive: 0 of 180 failed: 1 % not excluded
       127 s > abort
       127 s withdrawing aborted by command
       127 s weights v1=100 v2=0
       128 s ended aborted: aborted by command
      "
    `);
  });

  test("skip goes on to the next step without a verdict, and after the end every command is ignored", () => {
    const world = new World({ steps: [5, 100] }).command("skip").run(3).command("skip").run(10).command("skip");
    expect(world.command("abort").text).toMatchInlineSnapshot(`
      "
         0 s begun from v1 to v2 in steps of 5, 100 %
         0 s weights v1=100 v2=0
         0 s > skip
         0 s ignored skip: no step has begun
         1 s applied 1 of 1 callers
         1 s weights v1=95 v2=5
         2 s applied 1 of 1 callers
         3 s > skip
         3 s skipped this step counts as passed, by command
         3 s weights v1=0 v2=100
         4 s applied 1 of 1 callers
         9 s measuring a check every 10 s
        13 s > skip
        13 s skipped this step counts as passed, by command
        13 s ended promoted: v2 has passed every step; splitter removed
        13 s > abort
        13 s ignored abort: too late in the phase ended
      "
    `);
  });
});

describe("a process that takes over a rollout", () => {
  test("measures the current step again, and compares with stable's requests of earlier steps", () => {
    const world = new World().run(60);
    expect(world.canary.state).toMatchObject({ step: 1, phase: "measuring" });
    expect(world.run(8).replaceController(20).run(100).text.split("\n").slice(9).join("\n")).toMatchInlineSnapshot(`
      "  37 s check inconclusive: 0 of 600 failed: 1 % not excluded
        47 s check pass: 0 of 800 failed: 1 % is excluded
        47 s weights v1=50 v2=50
        48 s applied 1 of 1 callers
        53 s measuring a check every 10 s
        63 s check pass: 2 of 2000 failed: 1 % is excluded
        63 s weights v1=0 v2=100
        64 s applied 1 of 1 callers
        88 s resumed-by-successor in phase warming
        88 s weights v1=0 v2=100
        89 s applied 1 of 1 callers
        94 s measuring a check every 10 s
       104 s check pass: 4 of 4000 failed: 1 % is excluded
       104 s ended promoted: v2 has passed every step; splitter removed
      "
    `);
  });

  test.each(["withdrawing", "settling"] as const)("finishes a rollout in the phase %s", (phase) => {
    const ending = { outcome: phase === "settling" ? "promoted" : "rolled-back", reason: "it was decided" } as const;
    const canary = new Canary({ ...startState(plan, 0), phase, ending });
    const effects = canary.take({ type: "begin" }, 1000);
    expect(effects.at(-1)).toEqual(phase === "settling" ? { type: "settle" } : { type: "weights", canaryPercent: 0 });
  });

  test.each(["", "{}", '{"format":3}', JSON.stringify({ ...startState(plan, 0), step: 9 })])(
    "refuses %j as a stored state",
    (text) => {
      expect(parseState(text).ok).toBe(false);
    },
  );
});

test("the window is discarded when a proxy's counters start again from zero", () => {
  const world = new World().run(12);
  world.set({ process: "2", canary: fresh, stable: fresh }).run(5);
  expect(world.lines.at(-1)).toBe("  13 s window-discarded a proxy's counters started again from zero");
  expect(world.canary.counted.canary.completed).toBe(80);
});
