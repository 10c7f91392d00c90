/** The paths of tools that the shell of a task needs. The PATH of the task itself may not contain them. */
export interface ShellTools {
  readonly sleep: string;
}

/** The time in seconds for which the shell keeps the pipes open if nobody reads them. */
const LINGER_SECONDS = 60;

/** The command of the inner shell. It joins its control group, records its pid, and then execs the task. */
const INNER = 'echo 0 >"$1"; shift; echo $$ >"$0" || exit 125; exec "$@" 1>&3 2>&4 3>&- 4>&-';

/**
 * Returns the line that /bin/sh runs around a task. Its arguments are the base path of the run, the two pipes, the file
 * through which the task enters its control group, and the command.
 *
 * The task runs in the foreground, because with `&` a POSIX shell would start it with SIGINT and SIGQUIT ignored. The
 * redirections are in the inner shell, because otherwise dash would write "Killed" to the task's stderr. The exit
 * status ends with a line break, which tells a reader that it is complete.
 *
 * The file for the status is created with a blank line before the task starts and is later overwritten in place, so
 * that a full disk cannot refuse the status. A file system that copies on write still can. The shell then exits with
 * the status, which only the supervisor that started it can see. A task whose pid could not be written has not run, so
 * it gets no status.
 *
 * Afterwards, the pipes stay open until a supervisor has read them to the end and kills this process group, or until a
 * minute has passed.
 */
export function shellLine(tools: ShellTools): string {
  return `echo $$ >"$0.shell"
echo >"$0.exit" || exit 125
exec 3<>"$1" 4<>"$2" || exit 125
base=$0
shift 2
/bin/sh -c '${INNER}' "$base.pid" "$@"
status=$?
[ $status != 125 ] || [ -s "$base.pid" ] || exit 125
echo $status 1<>"$base.exit" || exit $status
exec '${tools.sleep}' ${LINGER_SECONDS}`;
}
