import type { Result } from "#core/base";
import type { StatePorts } from "./launch.ts";

/** Lets operators remove service instances manually. */
export class Services {
  readonly #ports: Pick<StatePorts, "propose">;

  constructor(ports: Pick<StatePorts, "propose">) {
    this.#ports = ports;
  }

  delete(namespace: string, name: string, id: string): Promise<Result<{ readonly index: number }>> {
    return this.#ports.propose({ name: "serviceDelete", payload: { namespace, name, id } });
  }
}
