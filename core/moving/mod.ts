/**
 * Decides how the objects of one region move to a region of another cluster, which may run Drover or Nomad. `planMove`
 * compares the inventories of the two regions, and `arrivalOf` judges whether a moved job is healthy.
 */
export { arrivalOf, isAlive, mayRunUnseen } from "./arrival.ts";
export { droppedFields } from "./compare.ts";
export { exclusiveVolumesOf, isVolumeOf, waitsForChildren } from "./exclusive.ts";
export {
  abandonedHandovers,
  handoverPath,
  type Inventory,
  type Item,
  type ItemKind,
  type ItemValues,
  itemKey,
} from "./inventory.ts";
export { planMove, stagesOf } from "./plan.ts";
export { hasWork, type MoveOptions, type MoveStep, selects, writesTarget } from "./step.ts";
