/** The maximum number of allocations that all groups of a job together may ask for. */
export const JOB_COUNT_MAX = 50_000;

/** The maximum and the default priority of a job. The configuration of the servers can override both. */
export const PRIORITY_MAX = 100;
export const PRIORITY_DEFAULT = 50;
