import { type Command, type Context, fail, failUsage, writeNewFile } from "#cli/shell";
import { typeFlag, typeOf } from "./find.ts";

export const command: Command = {
  path: ["volume", "init"],
  summary: "Create an example volume specification file",
  usage: "[options] <filename>",
  help: "Writes an example file for `volume create`. The default name is volume.hcl.",
  usesApi: false,
  flags: [
    { name: "json", type: "bool", help: "Writes JSON instead of HCL." },
    { name: "quiet", type: "bool", help: "Prints nothing." },
    typeFlag,
  ],
  run,
};

const HCL = `type = "host"

# Jobs ask for the volume by this name, with source = "data" in a volume block.
name = "data"

# The built-in plugin mkdir creates a folder. Other plugins can also obey capacity_min and capacity_max.
plugin_id = "mkdir"

# This mode lets a task write, no matter which user it runs as. If you know that user, set uid and gid and a stricter mode.
parameters {
  mode = "0777"
}

# To allow only one writing allocation at a time, use single-node-single-writer.
capability {
  access_mode     = "single-node-writer"
  attachment_mode = "file-system"
}

# The servers choose a node. To limit their choice, set node_id or node_pool, or add constraints:
#
# constraint {
#   attribute = "\${meta.disk}"
#   value     = "ssd"
# }
`;

const JSON_FORM = {
  type: "host",
  name: "data",
  plugin_id: "mkdir",
  parameters: { mode: "0777" },
  capability: [{ access_mode: "single-node-writer", attachment_mode: "file-system" }],
};

const CSI_HCL = `type = "csi"

# Jobs ask for the volume by this id, with source = "data" in a volume block.
id = "data"

# This is the id in the csi_plugin block of the plugin's job.
plugin_id = "disks"

# To expand the volume later, raise capacity_min and run "volume create" again.
capacity_min = "10GiB"

# A job must ask for the modes of one of the capability blocks.
capability {
  access_mode     = "single-node-writer"
  attachment_mode = "file-system"
}

mount_options {
  fs_type = "ext4"
}

# The documentation of the plugin says which parameters and secrets it needs:
#
# parameters {
#   type = "ssd"
# }
#
# secrets {
#   password = "..."
# }

# For "volume register", name the storage that already exists:
#
# external_id = "vol-0123456789"
`;

const CSI_JSON_FORM = {
  type: "csi",
  id: "data",
  plugin_id: "disks",
  capacity_min: "10GiB",
  capability: [{ access_mode: "single-node-writer", attachment_mode: "file-system" }],
  mount_options: { fs_type: "ext4" },
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length > 1) return failUsage(context, "This command takes no arguments or one: <filename>");
  const type = typeOf(context);
  if (!type.ok) return fail(context, "", type.failure);
  const [hcl, json] = type.value === "csi" ? [CSI_HCL, CSI_JSON_FORM] : [HCL, JSON_FORM];
  const isJson = flags.bool("json");
  const path = args[0] ?? (isJson ? "volume.json" : "volume.hcl");
  const written = writeNewFile(path, isJson ? `${JSON.stringify(json, null, 2)}\n` : hcl);
  if (!written.ok) return fail(context, "", written.failure);
  if (!flags.bool("quiet")) io.out(`Example volume specification written to ${path}\n`);
  return 0;
}
