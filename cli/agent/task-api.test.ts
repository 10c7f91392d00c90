import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type Duplex, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { TaskApi } from "#client/http";
import { until } from "#test/support";
import { connectInProcess } from "./server-api.ts";

/**
 * Returns a function that connects to the Task API as a task of `job`, and sends `bytes`. The requests arrive at
 * `listener`.
 */
function taskApi(listener: RequestListener): (job: string, bytes: string, namespace?: string) => Duplex {
  const server = createServer(listener);
  const api = new TaskApi(() => connectInProcess({ connected: (socket) => server.emit("connection", socket) }));
  return (jobId, bytes, namespace = "default") => {
    const task = connectInProcess({ connected: (socket) => api.serve(socket, { namespace, jobId }) });
    onTestFinished(() => void task.destroy());
    task.write(bytes);
    return task;
  };
}

test("a job with too many open requests does not block other jobs, and recovers when it hangs up", async () => {
  let waiting = 0;
  const send = taskApi(({ url, socket }, response) => {
    if (url !== "/wait") return void response.end();
    waiting++;
    socket.once("close", () => waiting--);
  });
  const ask = (job: string): Promise<string> => text(send(job, "GET / HTTP/1.0\r\n\r\n"));
  const greedy = Array.from({ length: 70 }, () => send("greedy", "GET /wait HTTP/1.1\r\nHost: a\r\n\r\n"));
  await until("the requests wait", () => waiting === 64);
  expect(await ask("greedy")).toContain(" 429 ");
  expect(await ask("modest")).toContain(" 200 ");
  for (const connection of greedy) connection.destroy();
  await until("the requests have ended", () => waiting === 0);
  expect(await ask("greedy")).toContain(" 200 ");
});

test("the jobs of one namespace cannot take the Task API from another", async () => {
  let waiting = 0;
  const send = taskApi(({ url }, response) => void (url === "/wait" ? waiting++ : response.end()));
  for (let at = 0; at < 160; at++) send(`job-${at}`, "GET /wait HTTP/1.1\r\nHost: a\r\n\r\n", "greedy");
  await until("the requests wait", () => waiting === 128);
  expect(await text(send("one", "GET / HTTP/1.0\r\n\r\n", "greedy"))).toContain(" 429 ");
  expect(await text(send("one", "GET / HTTP/1.0\r\n\r\n", "modest"))).toContain(" 200 ");
});

test("a large response is sent only as fast as the task reads it", async () => {
  const chunk = Buffer.alloc(65_536);
  let sent = 0;
  const file = new Readable({ read: () => void file.push(sent++ < 100 ? chunk : null) });
  const task = taskApi((_, response) => file.pipe(response))("job", "GET / HTTP/1.0\r\n\r\n");
  await once(task, "readable");
  for (let turn = 0; turn < 2000; turn++) await nextTurn();
  expect(sent).toBeLessThan(30);
  expect((await text(task)).length).toBeGreaterThan(100 * chunk.length);
});
