/**
 * Prepares everything that a task needs when it starts: its directories, its environment and its interpolated
 * configuration.
 */
export {
  type AllocPlaces,
  allocPlaces,
  admitData,
  closeAllocDirectory,
  handOnData,
  hasData,
  isDiskFull,
  isTaskFolder,
  makeAllocDirectory,
  makeContainerAllocDirectory,
  makeContainerDirectory,
  makeTaskDirectory,
  type TaskPlaces,
  taskPlaces,
} from "./directory.ts";
export { allocationIndex, droppedByShell, passedOn, taskPorts, taskScope } from "./env.ts";
export { removeTree } from "./remove-tree.ts";
export { syncTree } from "./sync-tree.ts";
export { forgetInserted, interpolate, interpolateDeep, type Scope } from "./interpolate.ts";
export { notActedOn } from "./not-acted-on.ts";
export { writePayload } from "./payload.ts";
export { openApiSocket, openTaskSocket, socketPathOf } from "./api-socket.ts";
