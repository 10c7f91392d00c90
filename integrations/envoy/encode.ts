import { createHash } from "node:crypto";
import {
  create,
  createFileRegistry,
  createRegistry,
  fromJson,
  type JsonValue,
  type Registry,
  toBinary,
  type DescMessage,
} from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import { err, failureOf, ok, type Result } from "#core/base";
import { ClusterSchema } from "#envoy/envoy/config/cluster/v3/cluster";
import { ClusterLoadAssignmentSchema } from "#envoy/envoy/config/endpoint/v3/endpoint";
import { ListenerSchema } from "#envoy/envoy/config/listener/v3/listener";
import { RouteConfigurationSchema } from "#envoy/envoy/config/route/v3/route";
import { file_envoy_extensions_clusters_aggregate_v3_cluster } from "#envoy/envoy/extensions/clusters/aggregate/v3/cluster";
import { file_envoy_extensions_filters_http_grpc_http1_bridge_v3_config } from "#envoy/envoy/extensions/filters/http/grpc_http1_bridge/v3/config";
import { file_envoy_extensions_filters_http_grpc_stats_v3_config } from "#envoy/envoy/extensions/filters/http/grpc_stats/v3/config";
import { file_envoy_extensions_filters_http_rbac_v3_rbac } from "#envoy/envoy/extensions/filters/http/rbac/v3/rbac";
import { file_envoy_extensions_filters_http_router_v3_router } from "#envoy/envoy/extensions/filters/http/router/v3/router";
import { file_envoy_extensions_filters_listener_tls_inspector_v3_tls_inspector } from "#envoy/envoy/extensions/filters/listener/tls_inspector/v3/tls_inspector";
import { file_envoy_extensions_filters_network_http_connection_manager_v3_http_connection_manager } from "#envoy/envoy/extensions/filters/network/http_connection_manager/v3/http_connection_manager";
import { file_envoy_extensions_filters_network_rbac_v3_rbac } from "#envoy/envoy/extensions/filters/network/rbac/v3/rbac";
import { file_envoy_extensions_filters_network_sni_cluster_v3_sni_cluster } from "#envoy/envoy/extensions/filters/network/sni_cluster/v3/sni_cluster";
import { file_envoy_extensions_filters_network_tcp_proxy_v3_tcp_proxy } from "#envoy/envoy/extensions/filters/network/tcp_proxy/v3/tcp_proxy";
import { SecretSchema } from "#envoy/envoy/extensions/transport_sockets/tls/v3/secret";
import { file_envoy_extensions_transport_sockets_tls_v3_tls } from "#envoy/envoy/extensions/transport_sockets/tls/v3/tls";
import { file_envoy_extensions_upstreams_http_v3_http_protocol_options } from "#envoy/envoy/extensions/upstreams/http/v3/http_protocol_options";
import type { Resource } from "./resources/build.ts";
import type { ResourceKind } from "./resources/common.ts";
import { RAW_BUFFER } from "./resources/failover.ts";
import { ORIGINAL_DESTINATION } from "./resources/transparent.ts";

/** An encoded resource, shared by all streams that send it. */
export interface EncodedResource {
  readonly kind: ResourceKind;
  readonly name: string;
  /** A hash of the bytes. Resources with equal content have the same version, whichever process encoded them. */
  readonly version: string;
  readonly bytes: Uint8Array;
}

const schemas: Readonly<Record<ResourceKind, DescMessage>> = {
  cluster: ClusterSchema,
  endpoint: ClusterLoadAssignmentSchema,
  listener: ListenerSchema,
  route: RouteConfigurationSchema,
  secret: SecretSchema,
};

const VERSION_CHARACTERS = 16;
/** The maximum number of cached resources. When it is exceeded, the older half is dropped. */
const KEPT_MAX = 20_000;
/** The limit for the JSON of the kept resources, in characters. Each change of a large service adds 100,000 or more. */
const KEPT_LENGTH_MAX = 32 * 1024 * 1024;

/** Encodes resources and remembers the results, so that equal resources are encoded only once. */
export class Encoder {
  readonly #kept = new Map<string, EncodedResource>();
  /** Finds the endpoints that several proxies share, without turning them into a key first. */
  readonly #byIdentity = new WeakMap<object, EncodedResource>();
  readonly #registry = typedConfigRegistry();
  #keptLength = 0;
  #encoded = 0;

  /** The number of resources that were encoded, not counting those that came from the cache. */
  get encoded(): number {
    return this.#encoded;
  }

  /**
   * Encodes a resource. If it does not match Envoy's schema, the failure is `invalid` and names the field. Such a
   * failure is a bug in Drover, and the resource is not sent.
   */
  encode(resource: Resource): Result<EncodedResource> {
    const known = this.#byIdentity.get(resource.json);
    if (known) return ok(known);
    const encoded = this.#encodeContent(resource);
    if (encoded.ok && resource.kind === "endpoint") this.#byIdentity.set(resource.json, encoded.value);
    return encoded;
  }

  #encodeContent({ kind, name, json }: Resource): Result<EncodedResource> {
    const key = `${kind} ${JSON.stringify(json)}`;
    const known = this.#kept.get(key);
    if (known) return ok(known);
    try {
      const message = fromJson(schemas[kind], json as JsonValue, { registry: this.#registry });
      const bytes = toBinary(schemas[kind], message);
      this.#encoded++;
      const version = createHash("sha256").update(bytes).digest("hex").slice(0, VERSION_CHARACTERS);
      const encoded = { kind, name, version, bytes };
      this.#keep(key, encoded);
      return ok(encoded);
    } catch (error) {
      return err("invalid", `${kind} ${JSON.stringify(name)}: ${failureOf(error).message}`);
    }
  }

  #keep(key: string, encoded: EncodedResource): void {
    this.#kept.set(key, encoded);
    this.#keptLength += key.length;
    if (this.#kept.size <= KEPT_MAX && this.#keptLength <= KEPT_LENGTH_MAX) return;
    for (const oldest of this.#kept.keys()) {
      this.#kept.delete(oldest);
      this.#keptLength -= oldest.length;
      if (this.#kept.size <= KEPT_MAX / 2 && this.#keptLength <= KEPT_LENGTH_MAX / 2) return;
    }
  }
}

/** Returns the types of all messages that Drover puts into a `typed_config`. */
export function typedConfigRegistry(): Registry {
  return createRegistry(
    emptyMessage(ORIGINAL_DESTINATION),
    emptyMessage(RAW_BUFFER),
    file_envoy_extensions_clusters_aggregate_v3_cluster,
    file_envoy_extensions_filters_http_grpc_http1_bridge_v3_config,
    file_envoy_extensions_filters_http_grpc_stats_v3_config,
    file_envoy_extensions_filters_http_rbac_v3_rbac,
    file_envoy_extensions_filters_http_router_v3_router,
    file_envoy_extensions_filters_listener_tls_inspector_v3_tls_inspector,
    file_envoy_extensions_filters_network_http_connection_manager_v3_http_connection_manager,
    file_envoy_extensions_filters_network_rbac_v3_rbac,
    file_envoy_extensions_filters_network_sni_cluster_v3_sni_cluster,
    file_envoy_extensions_filters_network_tcp_proxy_v3_tcp_proxy,
    file_envoy_extensions_transport_sockets_tls_v3_tls,
    file_envoy_extensions_upstreams_http_v3_http_protocol_options,
  );
}

/** Returns a registry with one message type that has no fields. Declaring it here saves generating code for it. */
function emptyMessage(type: string): Registry {
  const at = type.lastIndexOf(".");
  const file = {
    name: `${type}.proto`,
    syntax: "proto3",
    package: type.slice(0, at),
    messageType: [{ name: type.slice(at + 1) }],
  };
  return createFileRegistry(create(FileDescriptorProtoSchema, file), () => undefined);
}
