/**
 * Configures and controls Envoy. The resources that a proxy needs (clusters, endpoints, listeners, routes, secrets) are
 * computed from a snapshot of the mesh, without any other input. `AdsServer` sends them to Envoy in dependency
 * order. `bootstrapOf` builds the file with which an Envoy starts.
 */
export { bootstrapOf } from "./bootstrap.ts";
export { type Configuration, configurationOf, resourcesIn } from "./configuration.ts";
export { type EncodedResource, Encoder } from "./encode.ts";
export { encodeSet } from "./resource-set.ts";
export { type Resource, resourcesOf } from "./resources/build.ts";
export { gatewayDatacenter, throughGateways } from "./resources/endpoints.ts";
export { rbacOf } from "./resources/rbac.ts";
export * from "./gateway-snapshot.ts";
export { type MeshSnapshot, meshResources } from "./mesh-snapshot.ts";
export * as samples from "./samples.ts";
export * from "./snapshot.ts";
export { checkBootstrap, checkSound } from "./sound.ts";
export { AdmissionQueue } from "./xds/admission-queue.ts";
export { AdsServer, type NodeStatus } from "./xds/ads-server.ts";
export type { ResourceSet } from "./xds/stream.ts";
