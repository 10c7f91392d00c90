import { once } from "node:events";
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { TaskSockets } from "#client/sockets";
import { canRefuseDescriptors, startDescriptorSender } from "#test/clients";
import { allocPlaces, openApiSocket, type TaskPlaces, taskPlaces } from "./mod.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-socket-"));
afterAll(() => rmSync(folder, { recursive: true }));

function newTask(allocId: string): TaskPlaces {
  const places = taskPlaces(allocPlaces(folder, allocId), "main");
  mkdirSync(places.secrets, { recursive: true });
  return places;
}

const pathOf = ({ secrets }: TaskPlaces): string => join(secrets, "api.sock");
const greet = (socket: Duplex): void => void socket.end("hello");
const listenFor = (task: TaskPlaces, serve = greet) =>
  openApiSocket({ taskPlaces: task, sockets: new TaskSockets() }, serve);

test("closing the socket of one task does not remove that of another", async () => {
  const [first, second] = [newTask("first"), newTask("second")];
  const closed = orThrow(listenFor(first));
  onTestFinished(orThrow(listenFor(second))[Symbol.dispose]);
  closed[Symbol.dispose]();
  expect(await text(connect(pathOf(second)))).toBe("hello");
  await expect(text(connect(pathOf(first)))).rejects.toThrow("ECONNREFUSED");
});

test("a link in the place of the socket is replaced, and its target keeps its mode", async () => {
  const [task, victim] = [newTask("link"), join(folder, "victim")];
  writeFileSync(victim, "", { mode: 0o600 });
  symlinkSync(victim, pathOf(task));
  onTestFinished(orThrow(listenFor(task))[Symbol.dispose]);
  expect(lstatSync(pathOf(task)).isSocket()).toBe(true);
  expect(statSync(victim).mode).toBe(0o100600);
});

test.each(["secrets", "root"] as const)("a link in the place of the %s folder is not followed", async (part) => {
  const [task, other] = [newTask(part), newTask(`other-${part}`)];
  rmSync(task[part], { recursive: true });
  symlinkSync(other[part], task[part]);
  expect(listenFor(task).ok).toBe(false);
  expect(readdirSync(other.secrets)).toEqual([]);
});

test("nothing is left behind if a folder has taken the name of the socket", async () => {
  const task = newTask("folder");
  mkdirSync(pathOf(task));
  expect(listenFor(task).ok).toBe(false);
  expect(readdirSync(dirname(task.root))).toEqual(["main"]);
});

test("a task has at most 32 connections, and closing its socket closes them", async () => {
  const task = newTask("many");
  const open = orThrow(listenFor(task, (socket) => socket.write("hello")));
  const accepted = Array.from({ length: 32 }, () => connect(pathOf(task)));
  await Promise.all(accepted.map((socket) => once(socket, "data")));
  expect(await text(connect(pathOf(task)))).toBe("");
  open[Symbol.dispose]();
  await Promise.all(accepted.map((socket) => once(socket, "close")));
});

test.runIf(canRefuseDescriptors())("a task cannot send descriptors, whose closing could block the agent", async () => {
  const task = newTask("descriptors");
  onTestFinished(orThrow(listenFor(task))[Symbol.dispose]);
  const { outcome } = await startDescriptorSender(task.secrets, "connect", "api.sock", "GET");
  expect(await outcome).toBe("refused");
});
