import { CallerQuota } from "#core/api";
import type { MemoryPort } from "./message-reader.ts";

const MIB = 1024 * 1024;

/**
 * The limits on the memory that nodes may use for open streams and unanswered messages: per connection, per address,
 * and in total. The limit per address is high, because thousands of nodes may share an address behind a NAT.
 */
const CONNECTION_BYTES_MAX = 32 * MIB;
const ADDRESS_BYTES_MAX = 256 * MIB;
const TOTAL_BYTES_MAX = 512 * MIB;
/** Further memory for addresses that use little, so that nodes can connect while a few addresses use up the rest. */
const RESERVE_BYTES = { each: 2 * MIB, all: 128 * MIB };

/** The limits on messages that wait for nodes to read them. One large job is sent to every node that runs it. */
const UNSENT_ADDRESS_BYTES_MAX = 512 * MIB;
const UNSENT_TOTAL_BYTES_MAX = 1024 * MIB;

/** Limits the memory that the callers of the RPC server use. */
export class RpcMemory {
  readonly #quota = new CallerQuota(ADDRESS_BYTES_MAX, TOTAL_BYTES_MAX, RESERVE_BYTES);

  /** Returns the memory quota for a new connection from `address`. */
  connection(address: string): MemoryPort {
    const own = new CallerQuota(CONNECTION_BYTES_MAX);
    return {
      take: (bytes) => {
        if (!own.take("", bytes)) return false;
        if (this.#quota.take(address, bytes)) return true;
        own.release("", bytes);
        return false;
      },
      release: (bytes) => {
        own.release("", bytes);
        this.#quota.release(address, bytes);
      },
    };
  }
}

/** Limits the memory of messages that nodes have not read yet. */
export class UnsentMemory {
  readonly #quota = new CallerQuota(UNSENT_ADDRESS_BYTES_MAX, UNSENT_TOTAL_BYTES_MAX, RESERVE_BYTES);

  of(address: string): MemoryPort {
    return {
      take: (bytes) => this.#quota.take(address, bytes),
      release: (bytes) => this.#quota.release(address, bytes),
    };
  }
}

/** Returns a quota that charges `shared` only for the memory that exceeds `includedBytes`. */
export function beyond(includedBytes: number, shared: MemoryPort): MemoryPort {
  let heldBytes = 0;
  const charged = (bytes: number): number => Math.max(0, bytes - includedBytes);
  return {
    take: (bytes) => {
      const more = charged(heldBytes + bytes) - charged(heldBytes);
      if (more > 0 && !shared.take(more)) return false;
      heldBytes += bytes;
      return true;
    },
    release: (bytes) => {
      const less = charged(heldBytes) - charged(heldBytes - bytes);
      if (less > 0) shared.release(less);
      heldBytes -= bytes;
    },
  };
}
