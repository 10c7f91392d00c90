/** The maximum number of allocations that all groups of a job together may ask for. */
export const JOB_COUNT_MAX = 50_000;

/** The highest priority of a job and its default, unless the configuration of the servers sets others. */
export const PRIORITY_MAX = 100;
export const PRIORITY_DEFAULT = 50;
