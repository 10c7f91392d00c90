import { err, type Result } from "#core/base";

const reasons: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ENOENT: "no such file or directory",
    ENOTDIR: "not a directory",
    EISDIR: "is a directory",
    EACCES: "permission denied",
    EPERM: "operation not permitted",
    ELOOP: "too many levels of symbolic links",
    EMFILE: "too many open files",
    ENAMETOOLONG: "file name too long",
    ENOSPC: "no space left on device",
  }),
);

/** Describes a failed system call in the same way as Nomad's API: `stat /x: no such file or directory`. */
export function systemFailure(call: string, path: string, cause: unknown): Result<never> {
  const code = codeOf(cause);
  const isMissing = code === "ENOENT" || code === "ENOTDIR";
  const reason = reasons.get(code) ?? (cause as Error).message;
  return err(isMissing ? "not_found" : "io", `${call} ${path}: ${reason}`, { cause: cause as Error });
}

export function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}
