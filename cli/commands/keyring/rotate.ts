import { RootKeyMeta } from "#core/model";
import { ref, struct } from "#core/schema";
import { parseDuration } from "#core/values";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { printKeys, verboseFlag } from "./table.ts";

const Rotated = struct("KeyringRotateResponse", { key: ref(1, () => RootKeyMeta) });
const CHOOSE_TIME = `
One of "-now" or "-prepublish" must be used.

If a key has been leaked use "-now" to force immediate rotation.

Otherwise please use "-prepublish <duration>" to ensure the new key is not used
to sign workload identities before JWKS endpoints are updated.

`;

export const command: Command = {
  path: ["operator", "root", "keyring", "rotate"],
  summary: "Rotates the root encryption key",
  usage: "[options]",
  help: "Creates a new key. The old keys stay for as long as variables or identities need them.",
  usesApi: true,
  flags: [
    { name: "full", type: "bool", help: "Encrypts all variables again with the new key, in the background." },
    { name: "now", type: "bool", help: "Makes the new key active at once." },
    {
      name: "prepublish",
      type: "text",
      value: "duration",
      help: "Publishes the new key now, and makes it active after this time.",
    },
    verboseFlag,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, flags, io } = context;
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const delayNs = parseDuration(flags.text("prepublish") ?? "0");
  if (typeof delayNs === "string" || delayNs < 0)
    return failUsage(context, "-prepublish must be a positive duration, such as 24h");
  const isLater = delayNs > 0;
  if (flags.bool("now") === isLater) {
    io.err(CHOOSE_TIME);
    return 1;
  }
  const query = {
    full: flags.bool("full") || undefined,
    publish_time: isLater ? Date.now() * 1e6 + delayNs : undefined,
  };
  const rotated = await api.read("keyring.rotate", Rotated, { query });
  if (!rotated.ok) return fail(context, "error: ", rotated.failure);
  printKeys(context, [rotated.value.key]);
  return 0;
}
