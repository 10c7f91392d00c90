import { lacking } from "#core/acl";
import { queryBool } from "#core/api";
import { err, failure, ok, type Result } from "#core/base";
import {
  CsiClaimRequest,
  CSIExternalVolumes,
  CsiGrant,
  CSISnapshot,
  CSISnapshots,
  type CSIVolume,
  CSIVolumes,
} from "#core/model";
import { empty } from "#core/schema";
import { readCsiVolume } from "#core/store";
import { encodeJson } from "#core/wire";
import { nodeWith } from "../access/authenticator.ts";
import { indexHeaders } from "../read.ts";
import { acknowledged, failed, json, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { csiIdOf, readVolume } from "./csi-reads.ts";
import { type Handler, type Handlers, required, withFlags } from "./handler.ts";

const PAGE_MAX = 10_000;

function secretsOf({ csiSecrets = "" }: ApiRequest): CSIVolume["secrets"] {
  const pairs = csiSecrets.split(",").filter((pair) => pair.includes("="));
  return Object.fromEntries(
    pairs.map((pair) => [pair.slice(0, pair.indexOf("=")).trim(), pair.slice(pair.indexOf("=") + 1)]),
  );
}

/** Reads the volumes of the body. Each may name its own namespace, which the guard has not checked (CVE-2024-10975). */
function volumesOf({ body, namespace, caller }: ApiRequest): Result<CSIVolume[]> {
  const decoded = decodeBody(CSIVolumes, body);
  if (!decoded.ok) return decoded;
  const volumes = (decoded.value.volumes ?? []).map((volume) => ({
    ...volume,
    namespace: volume.namespace || namespace,
  }));
  if (volumes.length === 0) return err("invalid", "missing volume definition", { field: "Volumes" });
  const denied = volumes.find((volume) => !caller.permissions.inNamespace(volume.namespace, "csi-write-volume"));
  return denied
    ? {
        ok: false,
        failure: lacking(
          caller,
          `the capability "csi-write-volume" in the namespace of volume ${JSON.stringify(denied.id)}`,
        ),
      }
    : ok(volumes);
}

function put(origin: "create" | "register"): Handler {
  return withFlags(volumesOf, async (_, { csi, state }, sent) => {
    let index = 0;
    for (const volume of sent) {
      const written = await csi.volumes.put(volume, origin);
      if (!written.ok) return failed(written.failure);
      ({ index } = written.value);
    }
    const volumes = sent.flatMap(({ namespace, id }) => readCsiVolume(state.store(), namespace, id) ?? []);
    return json(encodeJson(CSIVolumes, { volumes, warnings: "" }), writeHeaders(index));
  });
}

const detach = withFlags(
  (request) => required(request.query("node"), "detach requires node ID", "node"),
  async (request, { csi, state }, nodeId) => {
    const detached = await csi.claims.detach(request.namespace, csiIdOf(request), nodeId.toLowerCase());
    return acknowledged(detached.ok ? ok({ index: state.store().lastIndex }) : detached);
  },
);

function listing(operation: "list" | "list-snapshots"): Handler {
  return async (request, ports) => {
    const page = {
      perPage: Math.min(Math.max(0, request.options.perPage), PAGE_MAX),
      nextToken: request.options.nextToken,
    };
    const answer = await ports.csi.storage.call(request.query("plugin_id") ?? "", secretsOf(request), {
      operation,
      ...page,
    });
    if (!answer.ok) return failed(answer.failure);
    const { snapshots, nextToken } = answer.value;
    const text =
      operation === "list"
        ? encodeJson(CSIExternalVolumes, answer.value)
        : encodeJson(CSISnapshots, empty(CSISnapshots, { snapshots, nextToken }));
    return json(text, indexHeaders(ports.state.store().lastIndex, ports));
  };
}

const createSnapshots = withFlags(
  (request) => decodeBody(CSISnapshots, request.body),
  async (request, { csi }, body) => {
    const snapshots: CSISnapshot[] = [];
    for (const wanted of body.snapshots ?? []) {
      const made = await csi.storage.createSnapshot(request.namespace, {
        ...wanted,
        secrets: { ...secretsOf(request), ...wanted.secrets },
      });
      if (!made.ok) return failed(made.failure);
      snapshots.push(...made.value);
    }
    // Snapshots are not in the state, and Nomad's API answers with empty index headers.
    const headers = { ...writeHeaders(0), "X-Nomad-KnownLeader": "false", "X-Nomad-LastContact": "0" };
    return json(
      encodeJson(CSISnapshots, empty(CSISnapshots, { snapshots: snapshots.length > 0 ? snapshots : null })),
      headers,
    );
  },
);

const deleteSnapshot: Handler = async (request, { csi }) => {
  const snapshot = empty(CSISnapshot, { id: request.query("snapshot_id") ?? "" });
  const deleted = await csi.storage.call(request.query("plugin_id") ?? "", secretsOf(request), {
    operation: "delete-snapshot",
    snapshot,
  });
  if (deleted.ok) return { kind: "empty", status: 200 };
  return failed({ ...deleted.failure, message: `1 error occurred:\n\t* ${deleted.failure.message}\n\n` });
};

const claim: Handler = async (request, { csi, state }) => {
  const node = nodeWith(state.store(), request.nodeCredentials ?? "");
  if (!node) return failed(failure("denied", "Permission denied", { hint: "only nodes may use this endpoint" }));
  const body = decodeBody(CsiClaimRequest, request.body);
  const granted = body.ok ? await csi.claims.grant(node.id, body.value) : body;
  return granted.ok ? json(encodeJson(CsiGrant, granted.value)) : failed(granted.failure);
};

export const csiHandlers = {
  "csi.register": put("register"),
  "csi.register.list": put("register"),
  "csi.create": put("create"),
  "csi.read": readVolume,
  "csi.deregister": withFlags(
    (request) => queryBool(request.query, "force"),
    async (request, { csi }, isForced) =>
      acknowledged(await csi.volumes.deregister(request.namespace, csiIdOf(request), isForced)),
  ),
  "csi.delete": async (request, { csi }) =>
    acknowledged(await csi.volumes.delete(request.namespace, csiIdOf(request), secretsOf(request))),
  "csi.detach": detach,
  "csi.external": listing("list"),
  "csi.snapshots.list": listing("list-snapshots"),
  "csi.snapshots.create": createSnapshots,
  "csi.snapshots.delete": deleteSnapshot,
  "csi.claim": claim,
} satisfies Partial<Handlers>;
