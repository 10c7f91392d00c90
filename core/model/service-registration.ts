/** Declares the service instances of the built-in service discovery. */
import {
  bool,
  int,
  list,
  map,
  openWord,
  ref,
  struct,
  text,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";

const serviceRegistrationFields = {
  id: text(1),
  serviceName: text(2),
  namespace: text(3),
  nodeId: text(4),
  datacenter: text(5),
  jobId: text(6),
  allocId: text(7),
  tags: list(8, text),
  address: text(9),
  port: int(10),
  createIndex: int(11),
  modifyIndex: int(12),
  /** Set while one of the service's checks does not pass. Nomad's API does not have this field. */
  notReady: bool(13, { omitEmpty: true }),
};
/** One instance of a service, with the address and port at which an allocation offers it. */
export interface ServiceRegistration extends InferFields<typeof serviceRegistrationFields> {}
export const ServiceRegistration: Struct<ServiceRegistration, DraftFields<typeof serviceRegistrationFields>> = struct(
  "ServiceRegistration",
  serviceRegistrationFields,
);

/** The maximum number of services that an allocation can offer. They are all registered in one log entry. */
export const SERVICES_PER_GROUP_MAX = 100;

/** Whether a name is a label as RFC 1123 defines it, so that DNS can answer for the service. */
export function isServiceName(name: string): boolean {
  return /^(?=.{1,63}$)[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/i.test(name);
}

const meshEndpointFields = {
  kind: openWord<"proxy" | "ingress" | "terminating" | "mesh">(1),
  address: text(2),
  port: int(3),
  tags: list(4, text),
  meta: map(5, text),
  weight: int(6),
  /** The address at which other regions reach a mesh gateway, if they cannot use `address`. It may include a port. */
  wan: text(410, { omitEmpty: true }),
};
/** The place at which the native mesh reaches an instance, and the properties by which subsets select it. */
export interface MeshEndpoint extends InferFields<typeof meshEndpointFields> {}
const MeshEndpoint: Struct<MeshEndpoint, DraftFields<typeof meshEndpointFields>> = struct(
  "MeshEndpoint",
  meshEndpointFields,
);

const offeredServiceFields = {
  /**
   * Distinguishes the service from the others of its allocation. It names the group or task, the service and the port.
   */
  key: text(1),
  name: text(2),
  tags: list(3, text),
  address: text(4),
  port: int(5),
  notReady: bool(6),
  mesh: ref(180, () => MeshEndpoint, { nullable: true }),
};
/**
 * A service that an allocation offers, as its node reports it. The other fields of its `ServiceRegistration` are
 * derived from the allocation.
 */
export interface OfferedService extends InferFields<typeof offeredServiceFields> {}
export const OfferedService: Struct<OfferedService, DraftFields<typeof offeredServiceFields>> = struct(
  "OfferedService",
  offeredServiceFields,
);

const registeredServiceFields = { ...offeredServiceFields, createIndex: int(7), modifyIndex: int(8) };
/** A service of an allocation, as the state contains it. */
export interface RegisteredService extends InferFields<typeof registeredServiceFields> {}
const RegisteredService: Struct<RegisteredService, DraftFields<typeof registeredServiceFields>> = struct(
  "RegisteredService",
  registeredServiceFields,
);

const allocationServicesFields = {
  services: list(
    1,
    ref.of(() => RegisteredService),
  ),
};
/** All services that an allocation offers. */
export interface AllocationServices extends InferFields<typeof allocationServicesFields> {}
export const AllocationServices: Struct<AllocationServices, DraftFields<typeof allocationServicesFields>> = struct(
  "AllocationServices",
  allocationServicesFields,
);

const serviceStubFields = { serviceName: text(1), tags: list(2, text) };
/** A service with the tags of all its instances. */
export interface ServiceStub extends InferFields<typeof serviceStubFields> {}
export const ServiceStub: Struct<ServiceStub, DraftFields<typeof serviceStubFields>> = struct(
  "ServiceStub",
  serviceStubFields,
);

const namespaceServicesFields = {
  namespace: text(1),
  services: list(
    2,
    ref.of(() => ServiceStub),
  ),
};
/** The services of a namespace. */
export interface NamespaceServices extends InferFields<typeof namespaceServicesFields> {}
export const NamespaceServices: Struct<NamespaceServices, DraftFields<typeof namespaceServicesFields>> = struct(
  "NamespaceServices",
  namespaceServicesFields,
);

/**
 * A key in the details of a task event. Its value is the name of the Consul check that keeps the allocation from
 * becoming healthy.
 */
export const FAILING_CHECK_DETAIL = "consul_check";
