import { err, noLeader, type Result } from "#core/base";
import type { MeshSubject } from "#core/model";
import { isSharedSubject } from "#core/native-mesh";
import type { ChangeSet } from "#core/store";
import { Link } from "./link.ts";
import type { ExchangePorts } from "./ports.ts";
import { serveSubjects } from "./source.ts";

/** Connects the native mesh of this region with those of the others. Only the leader acts. */
export class MeshExchange {
  readonly #ports: ExchangePorts;
  /** The link to each region, or undefined while this server is not the leader. */
  #links: Map<string, Link> | undefined;

  constructor(ports: ExchangePorts) {
    this.#ports = ports;
    serveSubjects(ports);
    ports.regions.onChange((region) => this.#linkTo(region)?.wake());
  }

  lead(isLeading: boolean): void {
    if (isLeading === (this.#links !== undefined)) return;
    for (const link of this.#links?.values() ?? []) link.stop();
    this.#links = isLeading ? new Map() : undefined;
    this.wakeAll();
  }

  /**
   * Wakes the links when the certificate authority changes, because a region needs the roots of the others as soon as
   * it has signed its first certificate.
   */
  changed({ rows }: ChangeSet): void {
    if (rows.some(({ table }) => table === "mesh_authority")) this.wakeAll();
  }

  /** Makes each link synchronise with its region again. Call this when a snapshot has replaced the state. */
  wakeAll(): void {
    if (!this.#links) return;
    const { regions, store } = this.#ports;
    const copied = [...store().mesh.copies.rows.values()].map(({ subject }) => subject.region);
    for (const region of new Set([...regions.names(), ...copied])) this.#linkTo(region)?.wake();
  }

  /** Keeps a copy of a subject in the state, until no node has asked for it for a while. */
  follow(subject: MeshSubject): Result<void> {
    const { regions } = this.#ports;
    const { region, name } = subject;
    if (region === regions.own || !regions.names().includes(region))
      return err("no_path", `region ${JSON.stringify(region)} is not known`, {
        hint: "in the native mesh, a datacenter is one of the regions that `drover server members` shows",
      });
    if (!isSharedSubject(subject)) return err("bad_request", `${JSON.stringify(name)} is not the name of a service`);
    return this.#linkTo(region)?.follow(subject) ?? noLeader;
  }

  #linkTo(region: string): Link | undefined {
    if (!this.#links || region === this.#ports.regions.own) return undefined;
    const link = this.#links.get(region) ?? new Link(region, this.#ports);
    this.#links.set(region, link);
    return link;
  }
}
