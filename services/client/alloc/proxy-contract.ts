import type { Duplex } from "node:stream";
import type { Result } from "#core/base";
import type { ProxyDefinition } from "#core/mesh";
import type { Allocation, Service, TaskGroup } from "#core/model";

/** Asks the mesh to configure the Envoy of a task. */
export interface ProxyRequest {
  readonly allocation: Allocation;
  readonly group: TaskGroup;
  /** The block that declares the proxy. The mesh gets its certificates with the identity of this service. */
  readonly service: Service;
  readonly proxy: ProxyDefinition;
  /** The paths of the sockets as Envoy sees them. */
  readonly adsSocket: string;
  readonly adminSocket: string;
  readonly adminBind: { readonly address: string; readonly port: number } | undefined;
  /** Finds Envoy's admin socket for the agent. The path is valid until it is disposed. */
  readonly pinAdmin: () => Result<Disposable & { readonly path: string }>;
  /** Connects to a socket on which the task listens. */
  readonly connect: (path: string) => Duplex;
  /** Called when a member of the `ServedProxy` may have changed. */
  readonly changed: () => void;
}

/** The control plane of one run of an Envoy. */
export interface ServedProxy extends Disposable {
  /** The content of Envoy's bootstrap file. */
  readonly bootstrap: string;
  /** Whether Envoy has accepted a complete configuration. Later changes do not reset this. */
  readonly hasAccepted: boolean;
  /** Says why the provider delivers no configuration, or what Envoy has refused. */
  readonly problem: string | undefined;
  /** The addresses at which a transparent proxy offers other services, by their host names. */
  readonly hosts: ReadonlyMap<string, string>;
  /** Serves a connection to the socket from which Envoy gets its configuration. */
  accept(socket: Duplex): void;
  /** Resolves when callers have stopped using the proxy, or when it is disposed. */
  drain(): Promise<void>;
  /** Returns the state, the configuration and the counters of Envoy in the form of the API. */
  report(): Promise<object>;
}

export type ServeProxy = (request: ProxyRequest) => Promise<Result<ServedProxy>>;
