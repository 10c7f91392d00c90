import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { create, toBinary } from "@bufbuild/protobuf";
import { type handleUnaryCall, Server, ServerCredentials, status } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { CsiClaim, CsiGrant, CSIVolume } from "#core/model";
import { CsiCall } from "#core/rpc";
import { empty } from "#core/schema";
import { ValidateVolumeCapabilitiesResponseSchema as Validation } from "#csi/csi";
import type { Endpoint } from "./connection.ts";
import { callController, stageAndPublish } from "./protocol.ts";

const volume = empty(CSIVolume, {
  secrets: { user: "admin", password: "admin-4711" },
  mountOptions: { fsType: "cifs", mountFlags: ["ro", "vers=3,pass=sesame"] },
});
const MESSAGE = "error 32 from mount -o ro,pass=sesame,vers=3 with admin-4711 or sesame";
const SHOWN = "error 32 from mount -o ro,<redacted>,<redacted> with <redacted> or <redacted>";

async function pluginWith(method: string, handle: handleUnaryCall<Buffer, Buffer>): Promise<Endpoint> {
  const [folder, server] = [mkdtempSync(join(tmpdir(), "drover-csi-")), new Server()];
  onTestFinished(() => {
    server.forceShutdown();
    rmSync(folder, { recursive: true });
  });
  const same = (bytes: Buffer): Buffer => bytes;
  server.register(`/csi.v1.${method}`, handle, same, same, "unary");
  await promisify(server.bindAsync.bind(server))(`unix:${folder}/csi.sock`, ServerCredentials.createInsecure());
  return { pluginId: "disks", folder, signal: new AbortController().signal };
}

test("the error of a failed mount shows neither mount flags nor parts of secrets", async () => {
  const plugin = await pluginWith("Node/NodePublishVolume", (_, answer) =>
    answer({ code: status.INTERNAL, details: MESSAGE }),
  );
  const granted = { ...empty(CsiGrant), volume, claim: empty(CsiClaim) };
  expect(await stageAndPublish(plugin, granted, { stagingTargetPath: "", targetPath: "/a" })).toMatchObject({
    failure: { message: `NodePublishVolume of plugin disks failed with INTERNAL: ${SHOWN}` },
  });
});

test("the refusal of a volume's capabilities shows no secrets", async () => {
  const plugin = await pluginWith("Controller/ValidateVolumeCapabilities", (_, answer) =>
    answer(null, Buffer.from(toBinary(Validation, create(Validation, { message: MESSAGE })))),
  );
  expect(await callController(plugin, null, empty(CsiCall, { operation: "validate", volume }))).toMatchObject({
    failure: { message: `plugin disks refuses the capabilities of the volume: ${SHOWN}` },
  });
});
