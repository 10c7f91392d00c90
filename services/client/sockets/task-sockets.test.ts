import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, get } from "node:http";
import { connect } from "node:net";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { identify, type ProcessIdentity, sendSignal } from "#client/process";
import { type SocketCalls, socketCalls } from "./calls.ts";
import { type TaskConnection, TaskSockets } from "./mod.ts";

const LOCKED_MS = 30_000;
const PATIENCE = { timeout: 20_000 };
/**
 * Sends one end of a pipe, and leaves a process behind that holds the pipe's lock for a while. Whoever closes the
 * descriptor has to wait for the end of that process.
 */
const SEND_LOCKED_PIPE = `import array, os, signal, socket, sys, time
reader, writer = os.pipe()
full, unread = socket.socketpair()
full.setblocking(False)
try:
  while True: os.write(writer, bytes(4096)); os.splice(reader, full.fileno(), 4096)
except BlockingIOError: full.setblocking(True)
agent = socket.socket(socket.AF_UNIX)
agent.connect(sys.argv[1])
agent.send(b"before")
agent.sendmsg([b"x"], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [writer]))], int(sys.argv[2]))
agent.send(b"after")
os.close(writer)
holder = os.fork()
if holder == 0:
  os.closerange(0, 3)
  signal.alarm(${LOCKED_MS / 1000})
  os.splice(reader, full.fileno(), 4096)
while open(f"/proc/{holder}/stat").read().split()[2] != "S": time.sleep(0.01)
print(holder, flush=True)
os._exit(0)
`;
const MSG_OOB = 1;

const canRun = (python: string): boolean => spawnSync("python3", ["-c", python]).status === 0;

/** Listens with sockets that accept descriptors, as all sockets do before Linux 6.16. */
function listening(serve: (connection: TaskConnection) => void, changed: Partial<SocketCalls> = {}) {
  const calls = socketCalls();
  const sockets = new TaskSockets(calls && { ...calls, refuseDescriptors: () => undefined, ...changed });
  const folder = mkdtempSync(join(tmpdir(), "drover-sockets-"));
  const path = join(folder, "socket");
  const close = sockets.listen(path, serve)[Symbol.dispose];
  onTestFinished(() => {
    close();
    rmSync(folder, { recursive: true });
  });
  return { sockets, path, close };
}

function sendLockedPipe(path: string, flags = 0) {
  const holder = identify(
    Number(execFileSync("python3", ["-c", SEND_LOCKED_PIPE, path, String(flags)], PATIENCE)),
  ) as ProcessIdentity;
  const unlock = (): void => void sendSignal(holder, constants.signals.SIGKILL);
  onTestFinished(unlock);
  const startedMs = performance.now();
  return { unlock, hasBlockedUs: () => performance.now() - startedMs > LOCKED_MS / 2 };
}

test("much data passes in both directions, and each direction ends by itself", async () => {
  const { sockets, path } = listening((connection) => connection.pipe(connection));
  const sent = randomBytes(4 * 1024 * 1024);
  expect((await buffer(sockets.connect(path).end(sent))).equals(sent)).toBe(true);
});

test("a peer that does not read holds the writer back, and the idle connection times out", async () => {
  const accepted = vi.fn<(connection: TaskConnection) => void>();
  const { sockets, path } = listening(accepted);
  const writer = sockets.connect(path).setTimeout(50);
  writer.write(Buffer.alloc(8 * 1024 * 1024));
  await once(writer, "timeout");
  expect(writer.writableLength).toBeGreaterThan(0);
  (await vi.waitUntil(() => accepted.mock.lastCall?.[0], PATIENCE)).destroy();
  expect(await once(writer, "error")).toMatchObject([{ code: expect.stringMatching(/EPIPE|ECONNRESET/) }]);
});

test("an HTTP request learns why its connection has failed", async () => {
  const request = get({ createConnection: () => new TaskSockets().connect("/no/such/socket") });
  expect(await once(request, "error")).toMatchObject([{ code: "ENOENT" }]);
});

test("an HTTP server closes a connection after its last response, even if the peer does not", async () => {
  const server = createServer((_, response) => response.end());
  const { path } = listening((connection) => server.emit("connection", connection));
  const peer = connect({ path, allowHalfOpen: true });
  onTestFinished(() => void peer.destroy());
  peer.write("GET / HTTP/1.0\r\n\r\n");
  const [connection] = (await once(server, "connection")) as [TaskConnection];
  await expect.poll(() => connection.destroyed).toBe(true);
});

describe.runIf(socketCalls() && canRun("from os import splice"))("a descriptor whose closing would wait", () => {
  async function readPast(flags: number): Promise<void> {
    const failed = vi.fn();
    const { path } = listening((connection) => connection.on("error", failed).resume());
    const pipe = sendLockedPipe(path, flags);
    expect(await vi.waitUntil(() => failed.mock.lastCall, PATIENCE)).toEqual([
      new Error("the task has sent a file descriptor"),
    ]);
    expect(pipe.hasBlockedUs()).toBe(false);
  }

  test("ends a connection that is being read", () => readPast(0));

  const carriesOutOfBand = `from socket import *
a, b = socketpair(); b.setsockopt(1, SO_OOBINLINE, 1); a.sendmsg([b"x"], [(1, 1, bytes(4))], MSG_OOB); assert recv_fds(b, 1, 1)[1]`;
  test.runIf(canRun(carriesOutOfBand))("is found in an out-of-band message", () => readPast(MSG_OOB));

  test("does not block the closing of a listener that has not accepted the connection", () => {
    const { path, close } = listening(() => expect.unreachable());
    const pipes = [sendLockedPipe(path), sendLockedPipe(path)];
    close();
    expect(pipes.map((pipe) => pipe.hasBlockedUs())).toEqual([false, false]);
  });

  test("suspends the sockets of its task, and of no other, until it is closed", async () => {
    const refuse = vi.fn((connection: TaskConnection) => connection.destroy());
    const { sockets, path } = listening(refuse);
    const pipe = sendLockedPipe(path);
    const waiting = text(connect(path));
    await vi.waitUntil(() => refuse.mock.calls.length > 0, PATIENCE);
    expect(await text(connect(listening((connection) => connection.end("hello").resume()).path))).toBe("hello");
    await expect(text(sockets.connect(path))).rejects.toThrow("not yet closed");
    expect([refuse.mock.calls.length, pipe.hasBlockedUs()]).toEqual([1, false]);
    onTestFinished(sockets.listen(`${path}2`, (connection) => connection.end("restarted").resume())[Symbol.dispose]);
    pipe.unlock();
    expect(await text(connect(`${path}2`))).toBe("restarted");
    await waiting;
    await vi.waitUntil(() => !readFileSync("/proc/net/unix", "utf8").match(` 03 .* ${path}`), PATIENCE);
  });
});

test.runIf(socketCalls())("unread data and unaccepted connections do not suspend the sockets of a task", async () => {
  const { sockets, path, close } = listening(() => expect.unreachable());
  const unaccepted = sockets.connect(path).end("unread");
  close();
  await expect(text(sockets.connect(path))).rejects.toThrow("ECONNREFUSED");
  expect(await text(unaccepted)).toBe("");
});

test.runIf(socketCalls())("a listener goes on after the agent has had too many open files", async () => {
  const accept = vi.fn(socketCalls()?.accept).mockReturnValueOnce(-constants.errno.EMFILE);
  const { path } = listening((connection) => connection.end("hello").resume(), { accept });
  expect(await text(connect(path))).toBe("hello");
});
