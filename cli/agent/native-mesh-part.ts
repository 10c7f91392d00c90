import type { Command } from "#core/fsm";
import type { Watches } from "#core/store";
import { MeshExchange } from "#federation/mesh";
import type { Regions } from "#federation/region";
import type { Consensus } from "#server/consensus";
import type { Keyring } from "#server/keyring";
import { Mesh } from "#server/mesh";
import type { DiskRoom } from "./disk-room.ts";
import type { Machine } from "./machine.ts";
import { certificateLifeMs } from "./mesh-settings.ts";
import type { AgentOptions } from "./options.ts";
import { nameOfRules } from "./sharing-part.ts";

interface Parts {
  readonly consensus: Consensus;
  readonly keyring: Keyring;
  readonly watches: Watches;
  readonly disk: DiskRoom;
  readonly regions: Regions;
}

/** Call `exchange.lead(false)` when the server stops. */
export function openNativeMesh(
  { settings, region }: AgentOptions,
  { consensus, keyring, watches, disk, regions }: Parts,
  { clock, timers, random, logger }: Machine,
): { readonly mesh: Mesh; readonly exchange: MeshExchange } {
  const state = { store: () => consensus.store, watches, propose: (command: Command) => consensus.propose(command) };
  const exchange = new MeshExchange({
    ...state,
    regions,
    news: (subjects) => mesh.subjects.newsForRegion(subjects),
    rules: () => nameOfRules(settings, consensus.store),
    clock,
    timers,
    random,
    logger: logger.child("mesh"),
  });
  const mesh: Mesh = new Mesh({
    ...state,
    follow: (subject) => exchange.follow(subject),
    diskRefusal: () => disk.refusal,
    cipher: keyring,
    clock,
    timers,
    random,
    region,
    certificateLifeMs: certificateLifeMs(settings),
  });
  keyring.addUser(mesh.authority);
  consensus.onApplied((changes) => exchange.changed(changes));
  consensus.onRestored(() => exchange.wakeAll());
  consensus.onLeadership(({ isEstablished }) => exchange.lead(isEstablished));
  consensus.onLeadership(() => mesh.sessions.endAll());
  return { mesh, exchange };
}
