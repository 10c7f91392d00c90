import { err, ok, type Result } from "#core/base";
import type { Pass } from "#core/template";
import type { TaskShare } from "./budget.ts";
import type { Item } from "./items.ts";
import { checkSize, type PassSize, sizeOf } from "./reply.ts";

/**
 * The maximum total size of a task's environment files. The agent parses them on its main thread, and Linux usually
 * allows only 2 MiB for variables and arguments together.
 */
const ENV_BYTES_MAX = 1024 * 1024;
const ENV_TOO_LARGE = `the environment files of the task are together longer than ${ENV_BYTES_MAX} bytes; pass long values in files`;
/** Parsed variables can need about this many times the memory of their text. */
const ENV_WEIGHT = 16;

/** Counts what the agent keeps of the newest rendering of each template of a task. */
export class PassSizes {
  readonly #share: TaskShare;
  readonly #sizes = new Map<string, PassSize>();
  readonly #total = { output: 0, dependencies: 0, env: 0 };

  constructor(share: TaskShare) {
    this.#share = share;
  }

  admit({ id, block }: Item, pass: Pass): Result<Pass> {
    const old = this.#sizes.get(id) ?? { output: 0, dependencies: 0 };
    const size = sizeOf(pass);
    // The previous output stays in memory until there is a new one.
    const output = pass.output === undefined ? Math.max(old.output, size.output) : size.output;
    this.#sizes.set(id, { ...size, output });
    const [moreOutput, moreDependencies] = [output - old.output, size.dependencies - old.dependencies];
    this.#total.output += moreOutput;
    this.#total.dependencies += moreDependencies;
    if (block.envvars) this.#total.env += moreOutput;
    if (this.#total.env > ENV_BYTES_MAX) return err("too_large", ENV_TOO_LARGE);
    const checked = checkSize(this.#total);
    if (!checked.ok) return checked;
    this.#share.add(moreOutput * (block.envvars ? ENV_WEIGHT : 1) + moreDependencies);
    return ok(pass);
  }
}
