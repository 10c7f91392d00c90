import { type Clock, type Logger, ok, type Random, type Result, type Timers } from "#core/base";
import {
  addressFrom,
  type AddressFlags,
  type ConsulIdentity,
  NpmTransport,
  probe,
  SharedTransport,
  type Transport,
} from "#integrations/consul";
import { checkPrivateFolder, makePrivateFolder } from "./private-folder.ts";
import { runRoot } from "./run-folder.ts";

/** The environment and the system services that every mesh command needs. */
export interface MeshContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

export interface ConnectedConsul {
  readonly transport: Transport;
  readonly identity: ConsulIdentity;
  /** The address of the Consul agent, for messages to the user. */
  readonly address: string;
}

/**
 * Connects to the Consul agent that the flags or the environment name, and asks for its version and settings. Processes
 * on one machine share their connections to Consul: one of them acts as a relay for the others. With `mayRelay`, this
 * process becomes the relay if there is none yet. Short-lived commands omit `mayRelay`, and use a relay only if one
 * already exists.
 */
export async function connectConsul(
  flags: AddressFlags,
  context: MeshContext,
  { mayRelay }: { readonly mayRelay: boolean } = { mayRelay: false },
): Promise<Result<ConnectedConsul>> {
  const address = addressFrom(flags, context.env);
  if (!address.ok) return address;
  const root = runRoot(context.env);
  const folder = mayRelay ? makePrivateFolder(root) : checkPrivateFolder(root);
  if (mayRelay && !folder.ok) return folder;
  const transport = folder.ok
    ? new SharedTransport(address.value, { ...context, folder: folder.value, mayRelay })
    : new NpmTransport(address.value);
  const identity = await probe(transport);
  if (!identity.ok) {
    transport.close();
    return identity;
  }
  return ok({ transport, identity: identity.value, address: address.value.socketPath ?? address.value.url });
}
