import { createRequire } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import { type handleUnaryCall, Server, ServerCredentials, type ServiceDefinition } from "@grpc/grpc-js";
import { checkout } from "#test/support";
import type { Providers } from "../real-providers.ts";
import type { Values } from "../state.ts";
import { type Block, mapValues, type ProviderSchema, recordedSchemas, schemasMessage } from "./schema.ts";
import { complete, plan } from "./values.ts";

interface Msgpackr {
  Packr: new (options: object) => { pack(value: unknown): Buffer; unpack(bytes: Buffer): Values | null };
  addExtension(extension: { type: number; unpack(): undefined }): void;
}

interface ProtoLoader {
  loadSync(path: string, options: object): { "tfplugin5.Provider": ServiceDefinition };
}

/** The fields of all requests in provider.proto. */
interface Request extends Readonly<Record<"value" | "prior" | "next", { msgpack: Buffer }>> {
  readonly type: string;
  readonly stored: { json: Buffer };
}

const requireTool = createRequire(join(checkout, "test/tools/package.json"));
const msgpackr = requireTool("msgpackr") as Msgpackr;
const protoLoader = requireTool("@grpc/proto-loader") as ProtoLoader;

// Terraform encodes an unknown value as extension 0, which is `undefined` to msgpackr, or with details as extension 12.
msgpackr.addExtension({ type: 12, unpack: () => undefined });
const packr = new msgpackr.Packr({ useRecords: false, int64AsType: "number" });

/**
 * Stands in for the providers that need an account somewhere. Terraform checks the modules against their real schemas,
 * but nothing is created, and the rules that a real provider or cloud has about values are not checked.
 * The stand-in runs in this process, so that no command of Terraform has to wait for it to start.
 */
export async function startStandIn(folder: string): Promise<Providers> {
  const definition = protoLoader.loadSync(join(checkout, "test/terraform/stand-in/provider.proto"), { keepCase: true });
  const servers: Server[] = [];
  const addresses: Record<string, object> = {};
  for (const schema of recordedSchemas()) {
    const socket = join(folder, `provider-${servers.length}.sock`);
    const server = new Server();
    servers.push(server);
    server.addService(definition["tfplugin5.Provider"], mapValues(answers(schema), unary));
    await promisify(server.bindAsync.bind(server))(`unix:${socket}`, ServerCredentials.createInsecure());
    const Addr = { Network: "unix", String: socket };
    addresses[schema.source] = { Protocol: "grpc", ProtocolVersion: 5, Pid: process.pid, Test: true, Addr };
  }
  return { addresses, stop: () => servers.forEach((server) => server.forceShutdown()) };
}

function answers(schema: ProviderSchema): Record<string, (request: Request) => object> {
  const schemas = schemasMessage(schema);
  const accept = () => ({});
  const answer = (values: Values | null) => ({ value: { msgpack: packr.pack(values) } });
  let changeCount = 0;
  return {
    GetSchema: () => schemas,
    PrepareProviderConfig: accept,
    Configure: accept,
    ValidateResourceTypeConfig: accept,
    ValidateDataSourceConfig: accept,
    UpgradeResourceState: ({ stored }) => ({ value: stored }),
    ReadResource: ({ value }) => ({ value }),
    ReadDataSource({ type, value }) {
      const block = schema.data[type] as Block;
      const planned = plan(block, null, packr.unpack(value.msgpack)) as Values;
      return answer(complete(block, planned, `${type} ${JSON.stringify(planned)}`));
    },
    PlanResourceChange: ({ type, prior, next }) =>
      answer(plan(schema.resource[type] as Block, packr.unpack(prior.msgpack), packr.unpack(next.msgpack))),
    ApplyResourceChange({ type, next }) {
      const planned = packr.unpack(next.msgpack);
      // Resources with the same arguments, such as a machine and its replacement, must get different IDs.
      return answer(planned && complete(schema.resource[type] as Block, planned, `${type} ${++changeCount}`));
    },
  };
}

function unary(answer: (request: Request) => object): handleUnaryCall<Request, object> {
  return (call, respond) => respond(null, answer(call.request));
}
