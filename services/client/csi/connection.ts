import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { Client, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { err, meansNodeTrouble, ok, type Result } from "#core/base";
import { pinInside } from "#client/confined";
import { shownMessage } from "./redaction.ts";

const TIMEOUT_MS = 120_000;

/** With these codes, a plugin says that it has not acted. After any other error, it may have. */
const REFUSALS: ReadonlySet<status> = new Set([
  status.INVALID_ARGUMENT,
  status.NOT_FOUND,
  status.ALREADY_EXISTS,
  status.PERMISSION_DENIED,
  status.RESOURCE_EXHAUSTED,
  status.FAILED_PRECONDITION,
  status.OUT_OF_RANGE,
  status.UNIMPLEMENTED,
  status.UNAUTHENTICATED,
]);

/** The way to one instance of a plugin. */
export interface Endpoint {
  readonly pluginId: string;
  /** The folder that contains the plugin's socket. */
  readonly folder: string;
  readonly signal: AbortSignal;
}

interface CallOptions<Output extends DescMessage> {
  readonly timeoutMs?: number;
  /** The values that must not appear in an error message. */
  readonly hidden?: readonly string[];
  /** The answer that replaces an error with this code. */
  readonly tolerated?: readonly [code: "NOT_FOUND" | "UNIMPLEMENTED", answer: MessageInitShape<Output>];
}

/** Calls a method of a plugin. A failure has the code `invalid` if the plugin has refused the call. */
export async function callPlugin<Input extends DescMessage, Output extends DescMessage>(
  { pluginId, folder, signal }: Endpoint,
  { parent, name, input, output }: DescMethodUnary<Input, Output>,
  request: MessageInitShape<Input>,
  { timeoutMs = TIMEOUT_MS, hidden = [], tolerated }: CallOptions<Output> = {},
): Promise<Result<MessageShape<Output>>> {
  if (signal.aborted) return stopped(pluginId, name);
  // The plugin can write to the folder. Pinning keeps it from redirecting the agent to another socket with a link.
  const pinned = pinInside(folder, "csi.sock");
  if (!pinned.ok && meansNodeTrouble(pinned.failure.message))
    return err("unavailable", `cannot reach plugin ${pluginId}: ${pinned.failure.message}`);
  if (!pinned.ok)
    return err("unavailable", `plugin ${pluginId} does not listen on its socket csi.sock`, {
      hint: "pass it the value of CSI_ENDPOINT",
    });
  using socket = pinned.value;
  const client = new Client(`unix:${socket.path}`, credentials.createInsecure(), {
    "grpc.use_local_subchannel_pool": 1,
    "grpc.enable_http_proxy": 0,
  });
  const answer = await new Promise<{ error: ServiceError | null; value: MessageShape<Output> | undefined }>(
    (resolve) => {
      const cancel = (): void => call.cancel();
      const call = client.makeUnaryRequest(
        `/${parent.typeName}/${name}`,
        (message: MessageShape<Input>) => Buffer.from(toBinary(input, message)),
        (bytes) => fromBinary(output, bytes),
        create(input, request),
        new Metadata(),
        { deadline: Date.now() + timeoutMs },
        (error, value) => {
          signal.removeEventListener("abort", cancel);
          resolve({ error, value });
        },
      );
      signal.addEventListener("abort", cancel);
    },
  ).finally(() => client.close());
  if (answer.value) return ok(answer.value);
  if (signal.aborted) return stopped(pluginId, name);
  const { code = status.UNKNOWN, details = "" } = answer.error ?? {};
  if (tolerated && code === status[tolerated[0]]) return ok(create(output, tolerated[1]));
  return err(
    REFUSALS.has(code) ? "invalid" : "unavailable",
    `${name} of plugin ${pluginId} failed with ${status[code]}: ${shownMessage(details, hidden)}`,
    {
      hint: `\`drover plugin status ${pluginId}\` lists the allocations whose logs may say more`,
    },
  );
}

function stopped(pluginId: string, method: string): Result<never> {
  return err("unavailable", `plugin ${pluginId} has stopped before it answered ${method}`, {
    hint: `see \`drover plugin status ${pluginId}\``,
  });
}
