import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["service", "delete"],
  summary: "Deregister a registered service",
  usage: "[options] <service_name> <service_id>",
  help: "Removes a leftover instance of a service. `service info -verbose` shows the ids. An allocation that still runs\nregisters its services again when they change, and when its node's agent restarts.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  const [name, id] = args;
  if (name === undefined || id === undefined || args.length > 2)
    return failUsage(context, "This command takes two arguments: <service_name> and <service_id>");
  const deleted = await api.call("service.delete", { params: { name, id } });
  if (!deleted.ok) return fail(context, "Error deleting service registration: ", deleted.failure);
  io.out("Successfully deleted service registration\n");
  return 0;
}
