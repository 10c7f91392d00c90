/**
 * Linux control groups, in version 1 and 2. A process cannot leave its group, so the agent can use a group to find all
 * processes of a task and to measure what they use. See cgroups(7).
 */
export { cgroupMembers, cgroupUsage, createCgroup, hasOomKills, removeCgroup } from "./group.ts";
export { canCreateCgroups, hierarchies, trackingCgroup } from "./hierarchies.ts";
export { CgroupPause, resumeAbandoned } from "./pause.ts";
