import { setMaxListeners } from "node:events";
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { anyUnpack } from "@bufbuild/protobuf/wkt";
import { Client, type ClientDuplexStream, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { err, type FailureCode, ok, type Result, type Timers, withEllipsis } from "#core/base";
import { sleep, timeLimit } from "#client/waiting";
import { StatusSchema } from "#plugin-protocol/control";
import { Health, HealthCheckResponse_ServingStatus as Serving } from "#plugin-protocol/health";
import { RecoverableErrorSchema } from "#plugin-protocol/structs";

const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;
const REASON_LENGTH_MAX = 2_000;
const ANSWER_MS = 30_000;
const HEALTH_ANSWER_MS = 5_000;
const REOPEN_MS = 2_000;
const GONE = err("unavailable", "the plugin has ended or does not answer");

const failureCodes = new Map<status, FailureCode>([
  [status.UNIMPLEMENTED, "not_built"],
  [status.CANCELLED, "cancelled"],
]);

interface Method<I extends DescMessage, O extends DescMessage> {
  readonly name: string;
  readonly parent: { readonly typeName: string };
  readonly input: I;
  readonly output: O;
}

interface Limits {
  /** With `Infinity`, the call may take any time. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/** The gRPC connection to one process of a plugin. */
export class Channel {
  readonly #client: Client;
  readonly #timers: Timers;
  readonly #abort = new AbortController();

  constructor(target: string, timers: Timers) {
    this.#timers = timers;
    this.#client = new Client(target, credentials.createInsecure(), {
      "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
      "grpc.enable_http_proxy": 0,
      "grpc.use_local_subchannel_pool": 1,
    });
    // Every call listens to this signal, and each task has two calls open.
    setMaxListeners(0, this.#abort.signal);
  }

  get closed(): AbortSignal {
    return this.#abort.signal;
  }

  close(): void {
    this.#abort.abort();
    this.#client.close();
  }

  /**
   * Calls a method. It fails with `not_built` if the plugin lacks the method, and with `conflict` if the plugin suggests
   * a retry. It fails with `unavailable` only if the plugin itself is gone. A health check decides that, because plugins
   * pass on the statuses of their own helper programs.
   */
  async call<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    limits: Limits = {},
  ): Promise<Result<MessageShape<O>>> {
    const answer = await this.#callOnce(method, request, limits);
    return answer.ok || limits.signal?.aborted || (await this.isHealthy()) ? answer : GONE;
  }

  async isHealthy(): Promise<boolean> {
    const answer = await this.#callOnce(Health.method.check, { service: "plugin" }, { timeoutMs: HEALTH_ANSWER_MS });
    return answer.ok ? answer.value.status === Serving.SERVING : answer.failure.code === "not_built";
  }

  /** Reads a stream until the channel closes or `signal` aborts. A stream that ends earlier is opened again. */
  async follow<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    receive: (message: Result<MessageShape<O>>) => void,
    signal?: AbortSignal,
  ): Promise<void> {
    const isOver = (): boolean => this.closed.aborted || signal?.aborted === true;
    while (!isOver()) {
      const call = this.#client.makeServerStreamRequest(...codecOf(method), request);
      using _ = this.#cancelling(call, signal);
      call.on("data", (message: MessageShape<O>) => receive(ok(message)));
      const error = await new Promise<ServiceError | undefined>((resolve) =>
        call.on("error", resolve).on("end", resolve),
      );
      if (isOver()) return;
      if (error) receive(failureOfCall(error));
      if (error?.code === status.UNIMPLEMENTED) return;
      await sleep(this.#timers, REOPEN_MS, this.closed);
    }
  }

  /** Opens a stream in both directions. */
  talk<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    signal: AbortSignal,
  ): Result<ClientDuplexStream<MessageInitShape<I>, MessageShape<O>>> {
    if (this.closed.aborted) return GONE;
    const call = this.#client.makeBidiStreamRequest(...codecOf(method));
    const cancelling = this.#cancelling(call, signal);
    // The reader of the stream sees its errors. This listener covers those that arrive after it has stopped reading.
    call.on("error", () => undefined).on("status", () => cancelling[Symbol.dispose]());
    return ok(call);
  }

  #callOnce<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    { timeoutMs = ANSWER_MS, signal }: Limits,
  ): Promise<Result<MessageShape<O>>> {
    if (this.closed.aborted) return Promise.resolve(GONE);
    return new Promise((resolve) => {
      const call = this.#client.makeUnaryRequest(...codecOf(method), request, new Metadata(), (error, answer) => {
        timer?.cancel();
        cancelling[Symbol.dispose]();
        resolve(error ? failureOfCall(error) : ok(answer as MessageShape<O>));
      });
      const expire = (): void => {
        resolve(err("timeout", `the plugin did not answer ${method.name} within ${timeoutMs / 1000} s`));
        call.cancel();
      };
      const timer = timeoutMs === Infinity ? undefined : timeLimit(this.#timers, timeoutMs, expire);
      const cancelling = this.#cancelling(call, signal);
    });
  }

  #cancelling(call: { cancel(): void }, signal: AbortSignal | undefined): Disposable {
    const cancel = (): void => call.cancel();
    const signals = signal ? [this.closed, signal] : [this.closed];
    if (signal?.aborted) queueMicrotask(cancel);
    for (const each of signals) each.addEventListener("abort", cancel);
    return { [Symbol.dispose]: () => signals.forEach((each) => each.removeEventListener("abort", cancel)) };
  }
}

function codecOf<I extends DescMessage, O extends DescMessage>({ name, parent, input, output }: Method<I, O>) {
  return [
    `/${parent.typeName}/${name}`,
    (request: MessageInitShape<I>) => Buffer.from(toBinary(input, create(input, request))),
    (bytes: Buffer) => fromBinary(output, bytes),
  ] as const;
}

function failureOfCall({ code, details, metadata }: ServiceError): Result<never> {
  return err(failureCodes.get(code) ?? (isRecoverable(metadata) ? "conflict" : "io"), clipped(details ?? ""));
}

/** Whether the plugin has attached a `RecoverableError` to the status of a call, to say that a retry may succeed. */
function isRecoverable(metadata: Metadata | undefined): boolean {
  const [bytes] = metadata?.get("grpc-status-details-bin") ?? [];
  try {
    const { details } = fromBinary(StatusSchema, bytes instanceof Buffer ? bytes : new Uint8Array());
    return details.some((detail) => anyUnpack(detail, RecoverableErrorSchema)?.recoverable);
  } catch {
    return false;
  }
}

/** Shortens a text of a plugin before it is sent to the servers. */
export function clipped(text: string): string {
  return withEllipsis(text, REASON_LENGTH_MAX);
}
