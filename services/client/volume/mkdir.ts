import { chmod, chown, mkdir } from "node:fs/promises";
import { err, ok, product, type Result } from "#core/base";
import type { HostVolume } from "#core/model";
import { removeTree } from "#client/task";
import type { VolumePlugin } from "./plugin.ts";

const PRIVATE_MODE = 0o700;
/** With this id, `chown` leaves the user or the group as it is. */
const UNCHANGED = -1;
const forms: ReadonlyMap<string, RegExp> = new Map([
  ["mode", /^0?[0-3]?[0-7]{3}$/],
  ["uid", /^\d{1,9}$/],
  ["gid", /^\d{1,9}$/],
]);

/** Returns the built-in plugin, whose volumes are plain folders without a limit on their size. */
export function mkdirPlugin(): VolumePlugin {
  return {
    version: product.version,
    async create(volume) {
      const checked = checkParameters(volume);
      if (!checked.ok) return checked;
      const { hostPath } = volume;
      const { mode, uid, gid } = volume.parameters ?? {};
      const created = await mkdir(hostPath, { recursive: true, mode: PRIVATE_MODE });
      try {
        await chown(hostPath, Number(uid ?? UNCHANGED), Number(gid ?? UNCHANGED));
        if (mode !== undefined) await chmod(hostPath, Number.parseInt(mode, 8));
      } catch (error) {
        if (created !== undefined) await removeTree(hostPath);
        throw error;
      }
      return ok({ hostPath, capacityBytes: 0 });
    },
    delete: async ({ hostPath }) => ok(await removeTree(hostPath)),
  };
}

function checkParameters({ parameters }: HostVolume): Result<void> {
  const wrong = Object.entries(parameters ?? {}).find(([name, value]) => forms.get(name)?.test(value) !== true);
  if (!wrong) return ok(undefined);
  return err("invalid", `plugin mkdir does not accept the parameter ${wrong[0]} = ${JSON.stringify(wrong[1])}`, {
    hint: 'it accepts mode, such as "0750", and the numbers uid and gid',
  });
}
