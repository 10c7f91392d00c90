/**
 * The service mesh that needs no Consul. This module checks configuration entries, and derives from the state of the
 * region what proxies would otherwise get from Consul: discovery chains, intentions and instances.
 */
export { type ExportedTarget, isSharedSubject, type TrustedRegion } from "./across-regions.ts";
export type { ServedService } from "./catalogue.ts";
export { checkEntryChange, type EntryChange } from "./check-change.ts";
export { compileChain } from "./compile-chain.ts";
export { Entries } from "./entries.ts";
export { type EntryKind, type EntryOf, parseEntry, parseEntryKind, referencesOf } from "./entry.ts";
export {
  intentionsFor,
  intentionsIn,
  type NativeIntention,
  type SourceChange,
  splitServiceName,
  withSource,
} from "./intentions.ts";
export { NodeRights } from "./node-rights.ts";
export { checkProposedSource, parseProposedEntry } from "./proposals.ts";
export { readSubject, subjectKey, type SubjectName, TRUST_DOMAIN } from "./subjects.ts";
export { type TrafficSplit, trafficSplitsOf } from "./traffic-split.ts";
