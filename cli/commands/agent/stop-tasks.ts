import { loadConfig, stopTasksOf } from "#cli/agent";
import { createLogger, systemClock } from "#cli/platform";
import { type Command, type Context, fail } from "#cli/shell";

export const command: Command = {
  path: ["agent", "stop-tasks"],
  summary: "Ends the tasks that an agent left running",
  usage: "[options]",
  help: `Ends the tasks that an agent left running, and the process that watches them. Tasks outlive their agent so that you can restart or
upgrade it. Stop the agent before you run this command.

Each task gets its kill_signal, and SIGKILL after its kill_timeout. The timeout is at most 30 seconds, unless you pass a configuration
that sets another max_kill_timeout. All tasks are stopped at the same time, and poststop tasks do not run.

Nothing is deleted. When the agent starts again, it starts the tasks that the servers still want. Stop the jobs to prevent that.
Each stopped task counts as failed once, so its restart and reschedule blocks decide whether and when it runs again.`,
  usesApi: false,
  flags: [
    {
      name: "config",
      type: "list",
      value: "path",
      help: "A configuration file of the agent, or a folder with such files. May be given several times.",
    },
    { name: "data-dir", type: "text", value: "path", help: "The agent's data directory." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { flags, io } = context;
  const loaded = loadConfig(flags.list("config"));
  if (!loaded.ok) return fail(context, "", loaded.failure);
  const logger = createLogger({ level: "error", json: false, descriptor: 2, nowMs: () => systemClock.nowMs() });
  const stopped = await stopTasksOf(loaded.value.settings, flags.text("data-dir"), logger);
  if (!stopped.ok) return fail(context, "", stopped.failure);
  const { count, leftovers } = stopped.value;
  io.out(`${outcomeOf(count)}\n`);
  if (leftovers.length > 0)
    io.out(
      `This command does not remove ${leftovers.join(", or ")}. If any remain, start the agent and stop the jobs.\n`,
    );
  return 0;
}

function outcomeOf(count: number): string {
  if (count === 0) return "No task was running";
  return count === 1 ? "1 task was ended" : `${count} tasks were ended`;
}
