import { type Failure, ok, type Result } from "#core/base";
import { addressFrom, callExisting, NpmTransport, type Transport } from "#integrations/consul";
import { type KeySource, type Resource, sameNames, type Setup } from "./resource.ts";

const METHOD = "nomad-workloads";
const POLICY = "policy-nomad-tasks";
const ROLE = "nomad-default-tasks";
const RULES =
  'key_prefix "" { policy = "read" }\nnode_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" }\n';

const listPaths = { "auth-method": "auth-methods", "binding-rule": "binding-rules", policy: "policies", role: "roles" };
type Fields = Readonly<Record<string, string>>;

export function consulSetup(env: NodeJS.ProcessEnv, keys: KeySource): Result<Setup> {
  const address = addressFrom({}, env);
  if (!address.ok) return address;
  const transport = new NpmTransport(address.value);
  const Config = {
    JWKSURL: keys.url,
    JWKSCACert: keys.caPem,
    JWTSupportedAlgs: ["RS256"],
    BoundAudiences: ["consul.io"],
    ClaimMappings: sameNames("nomad_namespace", "nomad_job_id", "nomad_task", "nomad_service"),
  };
  const rule = (BindType: string, BindName: string, Selector: string): Resource =>
    aclObject(transport, "binding-rule", { AuthMethod: METHOD, BindType, BindName }, { Selector });
  const resources = [
    aclObject(transport, "auth-method", { Name: METHOD }, { Type: "jwt", TokenLocality: "local", Config }),
    rule("service", "${value.nomad_service}", '"nomad_service" in value and value.nomad_service != ""'),
    rule("role", "nomad-${value.nomad_namespace}-tasks", '"nomad_service" not in value or value.nomad_service == ""'),
    aclObject(transport, "policy", { Name: POLICY }, { Rules: RULES }),
    aclObject(transport, "role", { Name: ROLE }, { Policies: [{ Name: POLICY }] }),
  ];
  return ok({
    address: address.value.socketPath ?? address.value.url,
    resources,
    hintFor,
    close: () => transport.close(),
  });
}

function hintFor({ code, message }: Failure): string | undefined {
  if (message.includes("ACL support disabled")) return "a Consul without ACLs needs no setup, so you can run jobs now";
  if (code === "denied") return "set CONSUL_HTTP_TOKEN to a management token";
  return code === "unavailable"
    ? "check that Consul is running and has a leader, and set CONSUL_HTTP_ADDR to its address"
    : undefined;
}

/**
 * Describes one of Consul's ACL objects. Consul chooses the ids of most objects, so an existing object is recognised by
 * the fields in `identity`.
 */
function aclObject(transport: Transport, kind: keyof typeof listPaths, identity: Fields, content: object): Resource {
  const call = <T>(method: "GET" | "PUT" | "DELETE", path: string, body?: object) =>
    callExisting<T>(transport, { method, path: `/acl/${path}`, body, needs: "acl:write" });
  const findId = async (): Promise<Result<string | undefined>> => {
    const rows = await call<Fields[]>("GET", listPaths[kind]);
    if (!rows.ok) return rows;
    const found = rows.value.find((row) => Object.entries(identity).every(([name, value]) => row[name] === value));
    return ok(found?.["ID"] ?? found?.["Name"]);
  };
  return {
    name: `${kind.replace("-", " ")} ${identity["Name"] ?? `for the ${identity["BindType"]} ${identity["BindName"]}`}`,
    create: () => call("PUT", kind, { ...identity, ...content }),
    async exists() {
      const id = await findId();
      return id.ok ? ok(id.value !== undefined) : id;
    },
    async remove() {
      const id = await findId();
      return id.ok && id.value !== undefined ? call("DELETE", `${kind}/${id.value}`) : id;
    },
  };
}
