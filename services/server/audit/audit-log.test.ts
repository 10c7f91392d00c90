import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type AuditEvent, linkOf } from "#core/audit";
import { type Logger, ok, orThrow } from "#core/base";
import { AuditLog, type AuditOptions } from "#server/audit";
import { ManualLeader } from "#test/models";

const logger: Logger = { log: () => {}, child: () => logger };
const caller = { kind: "token", accessor: "a", name: "", roles: [], management: true };
const event: AuditEvent = {
  event: "succeeded",
  action: "system.gc",
  method: "PUT",
  path: "/v1/system/gc",
  namespace: "",
  caller,
  address: "",
  details: {},
};

function setUp(given: Partial<AuditOptions> = {}) {
  const folder = mkdtempSync(join(tmpdir(), "drover-audit-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "audit.log");
  const { clock } = new ManualLeader();
  const options = {
    path,
    mode: 0o600,
    rotateBytes: 0,
    rotateMs: 0,
    keptFiles: 0,
    isEnforced: true,
    filters: [],
    ...given,
  };
  return { clock, folder, path, open: () => orThrow(AuditLog.open(options, { clock, timers: clock, logger })) };
}

test("the chain continues if the server was killed in the middle of a rotation", () => {
  const { path, open } = setUp();
  open();
  const before = linkOf(readFileSync(path, "utf8").trimEnd());
  renameSync(path, `${path}.000000001`);
  open();
  expect(linkOf(readFileSync(path, "utf8").trimEnd())).toMatchObject({ sequence: 2, previous: before?.hash });
});

test("a file from an earlier period is rotated", () => {
  const { clock, folder, open } = setUp({ rotateMs: 1000 });
  const log = open();
  clock.adjust(1000);
  log.record(event, false);
  log.record(event, false);
  expect(readdirSync(folder)).toEqual(["audit.log", "audit.log.000000001"]);
});

test("with best-effort, actions go on while the log cannot be written, and their loss is recorded", () => {
  const { folder, path, open } = setUp({ isEnforced: false });
  const log = open();
  rmSync(folder, { recursive: true });
  expect(log.announce(event, false)).toEqual(ok(undefined));
  log.record(event, false);
  mkdirSync(folder);
  log.record(event, false);
  expect(readFileSync(path, "utf8")).toContain('"event":"lost","count":1,');
});
