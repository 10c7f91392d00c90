import type { Host } from "../region/host.ts";
import { Network } from "../region/network.ts";

const SLOW_FACTOR = 12;

/** One direction of the network path between two regions. */
interface Link {
  readonly delayMs: number;
  blockedUntilMs: number;
  slowUntilMs: number;
}

/** A network in which the regions are 20 to 120 ms apart in each direction. */
export class WideNetwork extends Network {
  readonly #links = new Map<number, Link>();

  /** Returns the link from one region to another, given their numbers. */
  link(from: number, to: number): Link {
    const key = 10 * from + to;
    const link = this.#links.get(key) ?? {
      delayMs: 20 + this.world.randomOf(`link ${key}`).below(100),
      blockedUntilMs: 0,
      slowUntilMs: 0,
    };
    this.#links.set(key, link);
    return link;
  }

  override isOpen(from: Host, to: Host): boolean {
    return super.isOpen(from, to) && (this.#between(from, to)?.blockedUntilMs ?? 0) <= this.world.nowMs;
  }

  override delayMs(from: Host, to: Host): number {
    const link = this.#between(from, to);
    const wideMs = link ? link.delayMs * (link.slowUntilMs > this.world.nowMs ? SLOW_FACTOR : 1) : 0;
    return super.delayMs(from, to) + wideMs;
  }

  override heal(): void {
    super.heal();
    for (const link of this.#links.values()) link.blockedUntilMs = link.slowUntilMs = 0;
  }

  #between(from: Host, to: Host): Link | undefined {
    const [source, target] = [regionNumberOf(from), regionNumberOf(to)];
    return source === target ? undefined : this.link(source, target);
  }
}

function regionNumberOf({ ip }: Host): number {
  return Number(ip["127.".length]);
}
