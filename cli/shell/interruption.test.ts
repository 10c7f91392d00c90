import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { Result } from "#core/base";
import type { Command } from "./command.ts";
import { type Context, fail } from "./context.ts";
import { runCommand } from "./run.ts";

type Work = (context: Context, interrupt: () => void) => Promise<Result<unknown>>;

/** Runs `work` as a command, and interrupts it when its first request arrives. Only deletions get an answer. */
async function interrupted(work: Work, traits: Partial<Command> = {}) {
  const controller = new AbortController();
  const methods: unknown[] = [];
  const answer: RequestListener = ({ method }, response) => {
    methods.push(method);
    controller.abort();
    if (method === "DELETE") response.end();
  };
  const server = createServer(answer).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const run = async (context: Context): Promise<number> => {
    const done = await work(context, () => controller.abort());
    return done.ok ? 0 : fail(context, "", done.failure);
  };
  let said = "";
  const say = (text: unknown): void => void (said += String(text));
  const command = { path: [], summary: "", usage: "", help: "", flags: [], usesApi: true, run, ...traits };
  const code = await runCommand(command, [], {
    program: "drover",
    env: { DROVER_ADDR: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    io: { out: say, err: say, readAll: async () => "", isTerminal: false },
    signal: controller.signal,
  });
  return { code, methods, said };
}

const remove = ({ api }: Context) => api.call("job.deregister", { params: { id: "web" } });
const removeTwice: Work = (context) => remove(context).then(() => remove(context));
const unchanged = { code: 1, said: expect.stringContaining("nothing was changed") };
const uncertain = { code: 1, said: expect.stringContaining("may have taken effect") };

test.each([
  ["jobs.list", "GET"],
  ["jobs.parse", "PUT"],
] as const)("an interrupt ends the wait for %s, and no write follows", async (name, method) => {
  const ended = await interrupted((context) => context.api.call(name).then(() => remove(context)));
  expect(ended).toEqual({ ...unchanged, methods: [method] });
});

test("a write that still waits for its connection is not sent", async () => {
  const ended = await interrupted((context, interrupt) => {
    const removed = remove(context);
    interrupt();
    return removed;
  });
  expect(ended).toEqual({ ...unchanged, methods: [] });
});

test("a write that was sent gets its answer, but the next one is not sent", async () => {
  expect(await interrupted(remove)).toMatchObject({ code: 0 });
  expect(await interrupted(removeTwice)).toEqual({ ...uncertain, methods: ["DELETE"] });
});

test("an interrupt ends the wait for a WebSocket, and no other one is opened", async () => {
  const ended = await interrupted(({ openSocket }) => openSocket("/").then(() => openSocket("/")));
  expect(ended).toEqual({ ...uncertain, methods: ["GET"] });
});

test("a command that cleans up after an interrupt may still write", async () => {
  const ended = await interrupted(removeTwice, { writesAfterInterrupt: true });
  expect(ended).toEqual({ code: 0, methods: ["DELETE", "DELETE"], said: "" });
});
