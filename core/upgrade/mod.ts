/** Decides whether a federation can be upgraded to this version, and in which order. docs/upgrade.md has the rules. */
export {
  type Build,
  type ClientFacts,
  type RegionFacts,
  type ServerFacts,
  planUpgrade,
  type UpgradePlan,
} from "./plan.ts";
export { previousRelease } from "./previous-release.ts";
