/** Declares the state of the native service mesh, and the requests about it. */
import {
  bool,
  type DraftFields,
  type InferFields,
  int,
  list,
  map,
  openWord,
  ref,
  type Struct,
  struct,
  text,
  timeMs,
} from "#core/schema";
import { ServiceWeights } from "./service.ts";
import { EncryptedItems } from "./variable.ts";

const entryFields = {
  namespace: text(1),
  kind: text(2),
  name: text(3),
  /** The entry in Consul's format. */
  json: text(4),
  /** The services to which the entry sends traffic. */
  references: list(5, text),
  createIndex: int(6),
  modifyIndex: int(7),
};
/** A configuration entry, as the state contains it. */
export interface StoredMeshEntry extends InferFields<typeof entryFields> {}
export const StoredMeshEntry: Struct<StoredMeshEntry, DraftFields<typeof entryFields>> = struct(
  "StoredMeshEntry",
  entryFields,
);

const rootFields = {
  id: text(1),
  rootCert: text(2),
  /**
   * A certificate for this root's key, signed by the previous root. It is empty once that root is no longer trusted.
   */
  crossSignedCert: text(3),
  active: bool(4),
  notBeforeMs: timeMs(5),
  notAfterMs: timeMs(6),
  /** The end of the root's life or, after a rotation, the time by which all certificates from it have expired. */
  trustedUntilMs: timeMs(7),
};
/** A root certificate of the mesh. */
export interface MeshRoot extends InferFields<typeof rootFields> {}
export const MeshRoot: Struct<MeshRoot, DraftFields<typeof rootFields>> = struct("MeshRoot", rootFields);

const authorityFields = {
  /** The newest root comes first, and is the active one. */
  roots: list(
    1,
    ref.of(() => MeshRoot),
  ),
  /** The private key of the active root. The keys of earlier roots are not kept. */
  encrypted: ref(2, () => EncryptedItems),
  modifyIndex: int(3),
};
/** The certificate authority of the mesh, as the state contains it. */
export interface MeshAuthority extends InferFields<typeof authorityFields> {}
export const MeshAuthority: Struct<MeshAuthority, DraftFields<typeof authorityFields>> = struct(
  "MeshAuthority",
  authorityFields,
);

const trustFields = {
  trustDomain: text(1),
  roots: list(
    2,
    ref.of(() => MeshRoot),
  ),
};
/** The public part of the certificate authority. */
export interface MeshTrust extends InferFields<typeof trustFields> {}
export const MeshTrust: Struct<MeshTrust, DraftFields<typeof trustFields>> = struct("MeshTrust", trustFields);

const signRequestFields = { namespace: text(1), service: text(2), publicKey: text(3) };
/** A node's request for the certificate of a service. */
export interface MeshSignRequest extends InferFields<typeof signRequestFields> {}
export const MeshSignRequest: Struct<MeshSignRequest, DraftFields<typeof signRequestFields>> = struct(
  "MeshSignRequest",
  signRequestFields,
);

const certificateFields = {
  /** The certificate of the service, followed by the cross-signed roots. */
  certificate: text(1),
  rootId: text(2),
  lifeMs: int(3),
};
export interface MeshCertificate extends InferFields<typeof certificateFields> {}
export const MeshCertificate: Struct<MeshCertificate, DraftFields<typeof certificateFields>> = struct(
  "MeshCertificate",
  certificateFields,
);

export type MeshTopic =
  | "roots"
  | "entry"
  | "intentions"
  | "chain"
  | "proxies"
  | "instances"
  | "gateway-services"
  | "destinations"
  | "regions"
  | "exported-services"
  | "exported-subsets"
  | "authority"
  | "gateways"
  | "endpoints"
  | "health"
  | "split";

const subjectFields = {
  topic: openWord<MeshTopic>(1),
  namespace: text(2),
  name: text(3),
  /** The kind of an entry or a gateway, the region of a chain, the filter for instances, or the name of a subset. */
  detail: text(4),
  /** The version that the node already has, if any. */
  version: text(5),
  /** The region whose state is meant, if that is another one. */
  region: text(410, { omitEmpty: true }),
};
/** A part of the mesh's state that a node follows for its proxies. */
export interface MeshSubject extends InferFields<typeof subjectFields> {}
export const MeshSubject: Struct<MeshSubject, DraftFields<typeof subjectFields>> = struct("MeshSubject", subjectFields);

const copyFields = {
  /** Its version is the one that the other region has given to the content. */
  subject: ref(1, () => MeshSubject),
  /** The content, which is always a list. */
  json: text(2),
  /** Says why the list is empty, if users can do something about it. */
  problem: text(3),
};
/** The last known content of a subject of another region. */
export interface MeshCopy extends InferFields<typeof copyFields> {}
export const MeshCopy: Struct<MeshCopy, DraftFields<typeof copyFields>> = struct("MeshCopy", copyFields);

/** The maximum number of subjects that one node can follow. */
export const MESH_SUBJECTS_MAX = 8192;
/** The maximum size of the request in which a node names its subjects. */
export const MESH_WATCH_BYTES_MAX = 2 * 1024 * 1024;

const subjectChangeFields = {
  position: int(1),
  /** Null if the node no longer follows the subject at this position. */
  subject: ref(2, () => MeshSubject, { nullable: true }),
};
const SubjectChange = struct("MeshSubjectChange", subjectChangeFields);

const watchFields = {
  subjects: list(
    1,
    ref.of(() => MeshSubject),
  ),
  /** The session in which the server remembers the node's subjects. With it, `changes` counts instead of `subjects`. */
  session: text(2, { omitEmpty: true }),
  /** Numbers the requests of a session from 1. A node that knows nothing of sessions leaves it out. */
  sequence: int(3, { omitEmpty: true }),
  /** The changes to the node's subjects and their versions since the last request that was answered. */
  changes: list(
    4,
    ref.of(() => SubjectChange),
    { omitEmpty: true },
  ),
};
export interface MeshWatch extends InferFields<typeof watchFields> {}
export const MeshWatch: Struct<MeshWatch, DraftFields<typeof watchFields>> = struct("MeshWatch", watchFields);

const instanceNodeFields = { id: text(1), node: text(2), datacenter: text(3) };
const InstanceNode = struct("MeshInstanceNode", instanceNodeFields);
const instanceServiceFields = {
  id: text(1),
  service: text(2),
  address: text(3),
  port: int(4),
  tags: list(5, text),
  meta: map(6, text),
  weights: ref(7, () => ServiceWeights),
};
const InstanceService = struct("MeshInstanceService", instanceServiceFields);
const InstanceCheck = struct("MeshInstanceCheck", { checkId: text(1), status: text(2) });

const instanceFields = {
  node: ref(1, () => InstanceNode),
  service: ref(2, () => InstanceService),
  checks: list(
    3,
    ref.of(() => InstanceCheck),
  ),
};
/** An instance in the catalogue of the mesh. It has the same form as in Consul, so that the same filters work. */
export interface MeshInstance extends InferFields<typeof instanceFields> {}
export const MeshInstance: Struct<MeshInstance, DraftFields<typeof instanceFields>> = struct(
  "MeshInstance",
  instanceFields,
);
