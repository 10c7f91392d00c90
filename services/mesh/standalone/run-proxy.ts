import { err, ok, type Result } from "#core/base";
import { type AddressFlags, checkReadAccess } from "#integrations/consul";
import { connectConsul, type ConnectedConsul, type MeshContext, RunFolder, runRoot } from "#mesh/local";
import { findEnvoy } from "./envoy-runner.ts";
import { type AdminPlace, bootstrapFor, ProxyProcess } from "./proxy-process.ts";
import type { ProxyRole } from "./role.ts";

/** The options that all kinds of proxies share. */
export interface ProxyCommand {
  readonly consul: AddressFlags;
  readonly envoy: string | undefined;
  readonly envoyArguments: readonly string[];
  readonly adminBind: AdminPlace | undefined;
}

/** A running proxy, and the means to stop it. */
export interface RunningProxy {
  readonly port: number;
  readonly folder: string;
  /** Resolves once the service that the proxy belongs to has been deregistered. */
  readonly gone: Promise<void>;
  /** Deregisters the proxy, lets its open requests finish, and stops it. */
  leave(): Promise<Result<void>>;
  /** Stops the proxy at once and aborts its open requests. */
  kill(): void;
}

/** Determines the proxy's role from Consul's data. */
type RoleFrom = (consul: ConnectedConsul) => Promise<Result<ProxyRole>>;

/** Starts a proxy. All checks come before anything is registered or written. */
export async function runProxy(
  command: ProxyCommand,
  context: MeshContext,
  roleFrom: RoleFrom,
): Promise<Result<RunningProxy>> {
  const envoy = findEnvoy(command.envoy, context.env["PATH"]);
  if (!envoy.ok) return envoy;
  const consul = await connectConsul(command.consul, context, { mayRelay: true });
  if (!consul.ok) return consul;
  const role = await roleFrom(consul.value);
  if (!role.ok) return closing(consul.value, role);
  const readAccess = await checkReadAccess(consul.value.transport, role.value.readAccess);
  if (!readAccess.ok) return closing(consul.value, readAccess);
  const folder = ownedFolder(role.value, context);
  if (!folder.ok) return closing(consul.value, folder);
  return start({ command, context, consul: consul.value, role: role.value, folder: folder.value, envoy: envoy.value });
}

/** Returns the bootstrap configuration for an Envoy that is not started by Drover. */
export async function bootstrapText(
  command: ProxyCommand,
  context: MeshContext,
  roleFrom: RoleFrom,
): Promise<Result<string>> {
  const consul = await connectConsul(command.consul, context);
  if (!consul.ok) return consul;
  const role = await roleFrom(consul.value);
  consul.value.transport.close();
  if (!role.ok) return role;
  const folder = RunFolder.open(runRoot(context.env), role.value.proxyId);
  if (!folder.ok) return folder;
  const bootstrap = bootstrapFor(role.value, consul.value.identity, folder.value, command.adminBind);
  return ok(`${JSON.stringify(bootstrap, undefined, 2)}\n`);
}

interface Ready {
  readonly command: ProxyCommand;
  readonly context: MeshContext;
  readonly consul: ConnectedConsul;
  readonly role: ProxyRole;
  readonly folder: RunFolder;
  readonly envoy: string;
}

async function start({ command, context, consul, role, folder, envoy }: Ready): Promise<Result<RunningProxy>> {
  const end: { resolve?: () => void } = {};
  const gone = new Promise<void>((resolve) => (end.resolve = resolve));
  const proxy = await ProxyProcess.start({
    ...context,
    role,
    identity: consul.identity,
    consulAddress: consul.address,
    transport: consul.transport,
    folder,
    envoyBinary: envoy,
    envoyArguments: command.envoyArguments,
    adminBind: command.adminBind,
    gone: () => end.resolve?.(),
  });
  if (!proxy.ok) return closing(consul, proxy);
  const leave = async (): Promise<Result<void>> => {
    const left = await proxy.value.leave();
    consul.transport.close();
    return left;
  };
  const kill = (): void => {
    proxy.value.kill();
    consul.transport.close();
  };
  return ok({ port: proxy.value.port, folder: folder.path, gone, leave, kill });
}

/** Opens the folder of the proxy; refuses if another process already runs this proxy. */
function ownedFolder({ proxyId, kind }: ProxyRole, { env }: MeshContext): Result<RunFolder> {
  const folder = RunFolder.open(runRoot(env), proxyId);
  if (!folder.ok) return folder;
  const owner = folder.value.liveOwner();
  if (owner && owner.pid !== process.pid)
    return err(
      "conflict",
      `the ${kind === "connect-proxy" ? "sidecar" : kind} ${proxyId} is already run by process ${owner.pid}`,
      {
        hint: "stop that process first; if you kill it, this command takes over its Envoy",
      },
    );
  return folder;
}

function closing<T>(consul: ConnectedConsul, result: Result<T>): Result<T> {
  consul.transport.close();
  return result;
}
