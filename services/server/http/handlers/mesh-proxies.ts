/** The handlers for what the proxies of the native mesh need: certificates, discovery chains and instances. */
import { permissionDenied } from "#core/acl";
import { parseBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import {
  CALLER_REPORTS_MAX,
  CallerReports,
  CallerReportsResponse,
  MeshCertificate,
  MeshSignRequest,
  type MeshTopic,
  MeshWatch,
} from "#core/model";
import { readSubject } from "#core/native-mesh";
import { type Store, type TableName, type WatchKey, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { nodeWith } from "../access/authenticator.ts";
import type { HttpPorts } from "../ports.ts";
import { answer, type Found } from "../read.ts";
import { acknowledged, failed, json, type Reply } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

function show(topic: MeshTopic, ...tables: TableName[]): Handler {
  return (request, ports) => {
    const detail = topic === "proxies" ? request.options.filter : "";
    const subject = { topic, namespace: request.namespace, name: request.params["name"] ?? "", detail };
    const find = (store: Store): Result<Found> => {
      const read = readSubject(store, subject, ports.region);
      if (read.ok && read.value.problem) return err("bad_request", read.value.problem, { field: "filter" });
      return read.ok ? ok({ index: store.tableIndex(...tables) || 1, json: read.value.value }) : read;
    };
    return answer({ watch: tables.map(watchKey.table), find }, request, ports);
  };
}

/** Creates a handler that only nodes may call. Their secret is checked even while access control is off. */
function forNodes(run: (nodeId: string, request: ApiRequest, ports: HttpPorts) => Promise<Reply>): Handler {
  return (request, ports) => {
    const node = nodeWith(ports.state.store(), request.nodeCredentials ?? "");
    return node ? run(node.id, request, ports) : failed(permissionDenied("only nodes may use this endpoint"));
  };
}

const sign = forNodes(async (nodeId, request, ports) => {
  const body = decodeBody(MeshSignRequest, request.body);
  const signed = body.ok ? await ports.mesh.authority.sign(nodeId, body.value) : body;
  return signed.ok ? json(encodeJson(MeshCertificate, signed.value)) : failed(signed.failure);
});

const watch = forNodes(async (nodeId, request, ports) => {
  const body = decodeBody(MeshWatch, request.body);
  const asked = body.ok ? ports.mesh.sessions.ask(nodeId, body.value) : body;
  if (!asked.ok) return failed(asked.failure);
  const query = {
    watch: [] as readonly WatchKey[],
    find(store: Store): Result<Found> {
      const { watch: keys, ...found } = asked.value();
      query.watch = keys;
      return ok({ index: store.lastIndex, ...found });
    },
  };
  return answer(query, request, ports);
});

const report = forNodes(async (nodeId, request, ports) => {
  const body = decodeBody(CallerReports, request.body);
  if (!body.ok) return failed(body.failure);
  const heard = ports.progressive.hear(nodeId, (body.value.reports ?? []).slice(0, CALLER_REPORTS_MAX));
  return heard.ok ? json(encodeJson(CallerReportsResponse, { pauseMs: heard.value })) : failed(heard.failure);
});

const rotate: Handler = async ({ query }, ports) =>
  acknowledged(await ports.mesh.authority.rotate(parseBool(query("revoke") ?? "") === true));

export const meshProxyHandlers = {
  "mesh.chain.read": show("chain", "mesh_entries"),
  "mesh.proxies.list": show("proxies", "mesh_entries", "service_registrations"),
  "mesh.roots.list": show("roots", "mesh_authority"),
  "mesh.roots.rotate": rotate,
  "mesh.certificate.sign": sign,
  "mesh.watch": watch,
  "mesh.traffic.report": report,
} satisfies Partial<Handlers>;
