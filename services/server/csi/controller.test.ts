import { expect, test } from "vitest";
import { AllocationReport, type CSIControllerInfo, CSIInfo } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { findController } from "./controller.ts";
import type { CsiPorts } from "./ports.ts";

test("a controller gets no calls once its allocation has ended, whatever its node reports", () => {
  const book = regionBook([sampleNode(1)]);
  book.register(sampleJob({ id: "plugin", taskGroups: [sampleGroup({ count: 1 })] }));
  book.run({ jobId: "plugin" });
  const { store } = book;
  const allocId = store.allocations.idAt(0);
  const controllerInfo = { supportsAttachDetach: true } as CSIControllerInfo;
  const disks = empty(CSIInfo, { pluginId: "disks", allocId, healthy: true, controllerInfo });
  store.putNode(sampleNode(1, { csiControllerPlugins: { disks } }));
  const ports = { store: () => store, isConnected: () => true } as unknown as CsiPorts;
  expect(findController(ports, "disks", "validate").ok).toBe(true);
  const reports = [empty(AllocationReport, { id: allocId, clientStatus: "complete" })];
  book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId: sampleNode(1).id, reports }], evaluations: null } });
  expect(findController(ports, "disks", "validate")).toMatchObject({ failure: { code: "no_path" } });
});
