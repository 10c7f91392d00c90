import { afterEach, describe, expect, test } from "vitest";
import type { Timers } from "#core/base";
import { hostileTexts } from "#test/fuzz";
import { JobParser, parseLimits } from "#server/jobs";

const timers = {
  after: (delayMs: number, run: () => void) => {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

const opened: JobParser[] = [];
afterEach(async () => {
  for (const parser of opened.splice(0)) await parser.close();
});

function parserWith(limits: Partial<Record<keyof typeof parseLimits, number>> = {}, over: Timers = timers): JobParser {
  const parser = new JobParser({ timers: over, limits: { ...parseLimits, ...limits } });
  opened.push(parser);
  return parser;
}

const fine = 'job "fine" {\n  group "g" {}\n}\n';
// The parser limits its steps, but not the work of building the result. This job file needs so much of that work that
// it exceeds a short time limit.
const slow = hostileTexts["many tasks"] as string;

async function answerOf(parser: JobParser, jobHcl: string, team = "web"): Promise<string> {
  const outcome = await parser.parse({ jobHcl }, team);
  if (!outcome.ok) return outcome.failure.message;
  const { job, message } = outcome.value;
  return job === undefined ? message : `job ${(JSON.parse(job) as { readonly ID: string }).ID}`;
}

describe("a job file", () => {
  test("is parsed in a process, or refused with all problems as text and as data", async () => {
    const parser = parserWith();
    expect(await answerOf(parser, fine)).toBe("job fine");
    const refused = await parser.parse({ jobHcl: 'job "x" {\n  grup "y" {}\n  prority = 1\n}\n' }, "web");
    if (!refused.ok) throw new Error(refused.failure.message);
    expect(refused.value.message.split("\n")).toHaveLength(2);
    expect(JSON.parse(refused.value.diagnostics)).toMatchObject([
      {
        Severity: "error",
        Summary: "Unsupported block type",
        File: "input.hcl",
        Start: { Line: 2, Column: 3 },
        End: { Line: 2, Column: 7 },
        SourceLine: '  grup "y" {}',
        Suggestion: "group",
      },
      { Summary: "Unsupported argument", Start: { Line: 3 }, Suggestion: "priority" },
    ]);
  });

  test("is refused if it takes too long, and a new process parses the next one", async () => {
    // Only every second file gets a short time limit, so that the valid file succeeds even on a busy machine.
    const timeMs = 123_456;
    let texts = 0;
    const after: Timers["after"] = (delayMs, run) =>
      timers.after(delayMs === timeMs && ++texts % 2 === 0 ? 20 : delayMs, run);
    const parser = parserWith({ timeMs }, { after });
    await parser.parse({ jobHcl: "" }, "web");
    const answers = await Promise.all([slow, fine, slow].map((text) => answerOf(parser, text)));
    const tooSlow = "Failed to parse job: <nil>: File too costly; Reading this file takes longer than 1 s.";
    expect(answers).toEqual([tooSlow, "job fine", tooSlow]);
  });

  test("is refused if it takes too much memory, and a new process parses the next one", async () => {
    const parser = parserWith({ oldHeapMib: 24, youngHeapMib: 4, timeMs: 20_000 });
    const answers = await Promise.all([slow, fine, slow].map((text) => answerOf(parser, text)));
    const tooLarge =
      "Failed to parse job: <nil>: File too costly; Reading this file takes more than 256 MiB of memory.";
    expect(answers).toEqual([tooLarge, "job fine", tooLarge]);
  });

  test("waits its turn, but is refused if too many others wait", async () => {
    const parser = parserWith({ waiting: 2 });
    const answers = await Promise.all(Array.from({ length: 4 }, () => answerOf(parser, fine)));
    expect(answers).toEqual([
      "job fine",
      "job fine",
      ...Array.from({ length: 2 }, () => "2 job files are waiting to be parsed"),
    ]);
  });

  test("of one team is neither refused nor left for last because another team has filled the queue", async () => {
    const parser = parserWith({ waiting: 4 });
    const order: string[] = [];
    const ask = async (team: string) => {
      const answer = await answerOf(parser, fine, team);
      order.push(`${team}: ${answer}`);
    };
    await Promise.all(["busy", "busy", "busy", "busy", "shop"].map(ask));
    expect(order.slice(0, 3)).toEqual([
      "busy: 4 job files are waiting to be parsed",
      "busy: job fine",
      "shop: job fine",
    ]);
  });

  test("is refused if it is still queued when the server stops", async () => {
    const parser = parserWith();
    const answer = answerOf(parser, fine);
    await parser.close();
    expect(await answer).toBe("the server is stopping");
    expect(await answerOf(parser, fine)).toBe("the server is stopping");
  });

  test("is answered within the limits no matter how hostile it is, and the next one is parsed", async () => {
    const parser = parserWith();
    for (const [name, text] of Object.entries(hostileTexts)) {
      expect(await answerOf(parser, fine), name).toBe("job fine");
      const before = performance.now();
      const outcome = await parser.parse({ jobHcl: text }, "web");
      expect(outcome.ok, name).toBe(true);
      // The bound covers the time limit, plus the time to terminate a process on a busy machine.
      expect(performance.now() - before, name).toBeLessThan(1500);
    }
    expect(await answerOf(parser, fine)).toBe("job fine");
  }, 60_000);
});
