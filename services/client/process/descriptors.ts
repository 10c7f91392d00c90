import { closeSync, existsSync, readdirSync, readFileSync } from "node:fs";

/** The flag O_CLOEXEC, which Node has no name for. It closes the file when another program is started. */
const CLOSE_ON_EXEC = 0o2000000;

/**
 * Closes the files that this process has inherited, except for its standard streams. Node opens its own files with
 * close-on-exec, but those from the parent process would be passed on to tasks.
 */
export function closeInherited(): void {
  for (const descriptor of inheritedDescriptors()) closeSync(descriptor);
}

export function inheritedDescriptors(): number[] {
  if (!existsSync("/proc/self/fd")) return [];
  return readdirSync("/proc/self/fd")
    .map(Number)
    .filter((descriptor) => descriptor > 2 && isInheritable(descriptor));
}

/**
 * Whether tasks would inherit this descriptor. Returns false if it no longer exists, such as the one that was used to
 * list the folder.
 */
function isInheritable(descriptor: number): boolean {
  try {
    const flags = /^flags:\s+(\d+)$/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, "utf8"))?.[1];
    return flags !== undefined && (Number.parseInt(flags, 8) & CLOSE_ON_EXEC) === 0;
  } catch {
    return false;
  }
}
