import { createHash } from "node:crypto";
import { err, type Result } from "#core/base";
import { type Command, isBuiltInPool } from "#core/fsm";
import { NodePool } from "#core/model";
import { encodeBinary } from "#core/wire";

const NAME = /^[a-zA-Z0-9-_]{1,128}$/;
const DESCRIPTION_MAX = 256;

export interface NodePoolsPorts {
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  readonly region: string;
}

/** Creates, changes and deletes node pools. */
export class NodePools {
  readonly #ports: NodePoolsPorts;

  constructor(ports: NodePoolsPorts) {
    this.#ports = ports;
  }

  async put(pool: NodePool): Promise<Result<{ readonly index: number }>> {
    const fault = faultOf(pool);
    if (fault !== undefined) {
      const message = `invalid node pool ${JSON.stringify(pool.name)}: 1 error occurred:\n\t* ${fault}\n\n`;
      return err("bad_request", message);
    }
    if (isBuiltInPool(pool.name))
      return err("bad_request", `modifying node pool ${JSON.stringify(pool.name)} is not allowed`, { field: "Name" });
    const hash = createHash("sha256").update(encodeBinary(NodePool, { ...pool, hash: null }));
    return this.#ports.propose({ name: "nodePoolPut", payload: { pool: { ...pool, hash: hash.digest() } } });
  }

  delete(name: string): Promise<Result<{ readonly index: number }>> {
    return this.#ports.propose({ name: "nodePoolDelete", payload: { name, region: this.#ports.region } });
  }
}

function faultOf({ name, description, schedulerConfiguration }: NodePool): string | undefined {
  if (!NAME.test(name)) return `invalid name ${JSON.stringify(name)}, must match regex ${NAME.source}`;
  const algorithm = schedulerConfiguration?.schedulerAlgorithm ?? "";
  if (!["", "binpack", "spread"].includes(algorithm))
    return `invalid scheduler algorithm ${JSON.stringify(algorithm)}, must be "binpack" or "spread"`;
  return description.length > DESCRIPTION_MAX ? `description longer than ${DESCRIPTION_MAX}` : undefined;
}
