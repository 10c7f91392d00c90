/**
 * Returns the URL of the compiled entry point of a worker or process, such as `services/server/log/worker.js`. The file
 * is always in `dist`, even if the caller runs from source in a test, because a worker thread cannot load TypeScript.
 * `callerUrl` is the URL of a file in `services`.
 */
export function builtEntry(callerUrl: string, path: string): string {
  const root = callerUrl.slice(0, callerUrl.lastIndexOf("/services/"));
  return root.endsWith("/dist") ? `${root}/${path}` : `${root}/dist/${path}`;
}
