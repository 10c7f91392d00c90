import { err, type Failure, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { ConsulIdentities } from "#core/keyring";
import { WorkloadIdentity } from "#core/model";
import { empty } from "#core/schema";

export type ConsulBlock = NonNullable<AgentSettings["consul"]>[string];

/** Returns the block of the default cluster if the agent should look for servers there. */
export function joiningBlock({ consul }: AgentSettings, role: "server" | "client"): ConsulBlock | undefined {
  const block = consul?.["default"];
  return block?.[`${role}_auto_join`] === false ? undefined : block;
}

export function consulIdentities({ consul = {} }: AgentSettings): Map<string, ConsulIdentities> {
  return new Map(
    Object.entries(consul).map(([name, block]) => [
      name,
      { service: identityOf(block.service_identity), task: identityOf(block.task_identity) },
    ]),
  );
}

function identityOf(block: ConsulBlock["task_identity"]): WorkloadIdentity | undefined {
  return block && empty(WorkloadIdentity, { audience: block.aud ?? ["consul.io"], ttlNs: (block.ttl ?? 0) * 1e6 });
}

/**
 * Translates a `consul` block into the environment variables that Consul's tools read. Only the default cluster
 * inherits the agent's own environment.
 */
export function consulVariables(name: string, block: ConsulBlock): NodeJS.ProcessEnv {
  const own = Object.entries({
    CONSUL_HTTP_ADDR: block.address,
    CONSUL_HTTP_AUTH: block.auth,
    CONSUL_HTTP_TOKEN: block.token ?? (block.token_file === undefined ? undefined : ""),
    CONSUL_HTTP_TOKEN_FILE: block.token_file,
    CONSUL_HTTP_SSL: block.ssl?.toString(),
    CONSUL_HTTP_SSL_VERIFY: block.verify_ssl?.toString(),
    CONSUL_CACERT: block.ca_file,
    CONSUL_CLIENT_CERT: block.cert_file,
    CONSUL_CLIENT_KEY: block.key_file,
    CONSUL_NAMESPACE: block.namespace,
  });
  return {
    ...(name === "default" && process.env),
    ...Object.fromEntries(own.filter(([, value]) => value !== undefined)),
  };
}

const fileSettings = new Map<string | undefined, "token_file" | "ca_file" | "cert_file" | "key_file">([
  ["CONSUL_HTTP_TOKEN_FILE", "token_file"],
  ["CONSUL_CACERT", "ca_file"],
  ["CONSUL_CLIENT_CERT", "cert_file"],
  ["CONSUL_CLIENT_KEY", "key_file"],
]);

/**
 * Rewrites a failure about a file, so that it names the user's setting in the `consul` block instead of the
 * corresponding environment variable.
 */
export function withSettingName(reason: Failure, block: ConsulBlock): Failure {
  const key = fileSettings.get(reason.field);
  if (key === undefined || block[key] === undefined) return reason;
  const field = `consul.${key}`;
  return { ...reason, field, message: reason.message.replace(reason.field ?? "", field) };
}

export function refuseConsulSettings({ consul = {} }: AgentSettings): Result<never> | undefined {
  const wrong = Object.keys(consul).find((name) => !/^[\w-]{1,128}$/.test(name));
  if (wrong === undefined) return undefined;
  const hint = "use up to 128 letters, digits, dashes and underscores";
  return err("invalid", `${JSON.stringify(wrong)} is not a name for a Consul cluster`, { field: "consul.name", hint });
}
