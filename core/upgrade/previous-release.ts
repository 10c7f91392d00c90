/** The release before this build, which is the first row of docs/releases.md. */
export const previousRelease = {
  version: "0.1.0",
  /** The types of log entries that were added after that release have higher numbers. */
  entryTypeMax: 449,
} as const;
