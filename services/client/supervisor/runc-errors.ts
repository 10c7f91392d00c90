/** The prefixes that runc puts before the cause of an error. */
const PREAMBLE = /^(?:(?:runc run failed|unable to start container process|error during container init): )+/;

/**
 * The maximum number of characters of an error that are searched. An error may quote a path of any length from the job.
 */
const SEARCHED_LENGTH_MAX = 8192;

/** Errors of runc with their explanations, in which `$1` stands for the first group. The first match is used. */
const EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [
    /bad destination <(.*)>/,
    "cannot mount $1, because it is missing, is not a folder, or has a symbolic link; choose another destination",
  ],
  [
    /to rootfs at "([^"]*)".*read-only file system/,
    "cannot mount $1, because it would have to be created in a read-only folder; choose a destination such as /local/data",
  ],
  [
    /to rootfs at "([^"]*)".*not a directory/,
    "cannot mount $1, because a file and a folder cannot replace each other; choose another destination",
  ],
  [/error mounting "([^"]*)".*no such file/, "cannot mount $1, because it does not exist on the node; create it there"],
  [/OOM-killed|unable to set memory limit/, "the task has too little memory to start; raise memory in its resources"],
  [
    /cpuset\.cpus/,
    "the cores of the task are not available; check reservable_cores and cgroup_parent in the agent's client block",
  ],
  [/namespace path/, "the network of the group no longer exists; stop the allocation, so that it is replaced"],
  [
    /no space left on device/,
    "the node has no room for the container; free space in /run and in the agent's alloc_dir",
  ],
];

/** Turns an error of runc into a message for the author of the job. */
export function explainRunc(message: string): string {
  for (const [pattern, explanation] of EXPLANATIONS) {
    const found = pattern.exec(message.slice(0, SEARCHED_LENGTH_MAX));
    if (found) return found[0].replace(pattern, explanation);
  }
  return `runc cannot create the task's container: ${message.replace(PREAMBLE, "")}; ask the operator to check this node`;
}
