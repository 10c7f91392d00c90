/** Other commands use these functions to show nodes. */
export { findNodeId, findNodeStub } from "./find.ts";
export { runNodeStatus } from "./status.ts";
