/**
 * Control groups of Linux, in version 1 and 2. A process cannot leave its group, so a group finds all processes of a task
 * and counts what they use. See cgroups(7).
 */
export { cgroupMembers, cgroupUsage, hasOomKills, removeCgroup } from "./group.ts";
export { canCreateCgroups, hierarchies, trackingCgroup } from "./hierarchies.ts";
