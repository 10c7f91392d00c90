import {
  bool,
  bytes,
  list,
  ref,
  struct,
  text,
  word,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";
import { OfferedService } from "./service-registration.ts";
import { clientStatuses } from "./words.ts";

const allocationReportFields = {
  id: text(1),
  clientStatus: word(2, clientStatuses),
  /** Whether the allocation is healthy for the purposes of its deployment. It is null until the node has decided. */
  isHealthy: bool(3, { nullable: true }),
  /** Holds an `AllocationDetails` in binary form. The state machine does not look inside. */
  details: bytes(4, { borrowed: true }),
  /** The services that the allocation offers now. Null means that they have not changed since the last report. */
  services: list(
    5,
    ref.of(() => OfferedService),
  ),
};
/** Tells the servers the state of one allocation. */
export interface AllocationReport extends InferFields<typeof allocationReportFields> {}
export const AllocationReport: Struct<AllocationReport, DraftFields<typeof allocationReportFields>> = struct(
  "AllocationReport",
  allocationReportFields,
);

const nodeReportFields = {
  nodeId: text(1),
  reports: list(
    2,
    ref.of(() => AllocationReport),
  ),
};
/** Holds the reports of one node. A log entry contains those of all nodes that reported at about the same time. */
export interface NodeReport extends InferFields<typeof nodeReportFields> {}
export const NodeReport: Struct<NodeReport, DraftFields<typeof nodeReportFields>> = struct(
  "NodeReport",
  nodeReportFields,
);
