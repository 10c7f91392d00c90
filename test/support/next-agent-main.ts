/**
 * Runs an agent that stands in for a later release: it writes the settings of autopilot with a type of log entry that
 * no other build knows.
 */
const load = <T>(path: string): Promise<T> => import(new URL(`../../${path}`, import.meta.url).href) as Promise<T>;

// The number must change before the state machine is loaded, so this cannot use the bundled program.
const { commandTypes } = await load<{ commandTypes: { autopilotConfigure: { number: number } } }>(
  "core/fsm/commands.js",
);
commandTypes.autopilotConfigure.number = 9000;
const { runProcess } = await import("#cli/shell");
const { command } = await load<{ command: Parameters<typeof runProcess>[0] }>("cli/commands/agent/agent.js");
await runProcess(command, process.argv.slice(3), "drover");
