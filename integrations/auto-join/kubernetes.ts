import { existsSync } from "node:fs";
import { isIPv6 } from "node:net";
import { dirname, resolve } from "node:path";
import { parse } from "yaml";
import { bearer, type CloudRequest, type Lookup, queryOf, refuse, segment } from "./lookup.ts";

const ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount";
const PORT_ANNOTATION = "consul.hashicorp.com/auto-join-port";

interface Pod {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec: {
    readonly containers: readonly { ports?: { name?: string; containerPort: number; hostPort?: number }[] }[];
  };
  readonly status: Partial<Record<"phase" | "podIP" | "hostIP", string>> & {
    readonly conditions?: readonly Readonly<Record<"type" | "status", string>>[];
  };
}

type Fields = Readonly<Record<string, string | undefined>>;
type Entries<Kind extends string> = readonly ({ readonly name: string } & Record<Kind, Fields>)[];

interface Kubeconfig {
  readonly "current-context": string;
  readonly contexts?: Entries<"context">;
  readonly clusters?: Entries<"cluster">;
  readonly users?: Entries<"user">;
}

interface Connection {
  readonly server: string;
  readonly request: CloudRequest;
}

/** Lists the addresses of ready pods: https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/ */
export async function* addresses(lookup: Lookup): AsyncGenerator<string | undefined> {
  const { server, request } = await connect(lookup);
  const url = `${server.replace(/\/$/, "")}/api/v1/namespaces/${segment(lookup.setting("namespace") || "default")}/pods`;
  const selectors = {
    labelSelector: lookup.setting("label_selector"),
    fieldSelector: lookup.setting("field_selector"),
  };
  const usesHost = /^(1|t|true)$/i.test(lookup.setting("host_network"));
  let next = "";
  do {
    const query = queryOf({ ...selectors, limit: "500", continue: next });
    const page = await lookup.json<{ items: Pod[]; metadata: { continue?: string } }>(`${url}?${query}`, request);
    yield* page.items.filter(isReady).map((pod) => addressOf(pod, usesHost));
    next = page.metadata.continue ?? "";
  } while (next !== "");
}

function isReady({ status: { phase, conditions = [] } }: Pod): boolean {
  return phase === "Running" && conditions.every(({ type, status }) => type !== "Ready" || status === "True");
}

/**
 * Returns the address of a pod, with the port whose number or name is in `PORT_ANNOTATION`. Without that annotation,
 * the address has no port, and the agent uses its default.
 */
function addressOf({ metadata, spec, status }: Pod, usesHost: boolean): string | undefined {
  const [host, wanted] = [usesHost ? status.hostIP : status.podIP, metadata.annotations?.[PORT_ANNOTATION]];
  if (!host || !wanted) return host;
  const named = spec.containers.flatMap(({ ports }) => ports ?? []).find(({ name }) => name === wanted);
  const port = named ? (usesHost && named.hostPort) || named.containerPort : Number(wanted);
  return Number.isInteger(port) ? `${bracketed(host)}:${port}` : undefined;
}

function bracketed(host: string): string {
  return isIPv6(host) ? `[${host}]` : host;
}

async function connect(lookup: Lookup): Promise<Connection> {
  const usual = lookup.homePath(".kube/config");
  const path =
    lookup.setting("kubeconfig") || lookup.environment["KUBECONFIG"]?.split(":")[0] || (existsSync(usual) && usual);
  if (path) return fromKubeconfig(lookup, path);
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = "443" } = lookup.environment;
  if (!host) refuse("the agent runs in no pod and has no kubeconfig");
  // Some container runtimes mount the volumes of a pod below this folder.
  const folder = (lookup.environment["CONTAINER_SANDBOX_MOUNT_POINT"] ?? "") + ACCOUNT_FOLDER;
  const [token, ca] = await Promise.all([lookup.file(`${folder}/token`), lookup.file(`${folder}/ca.crt`)]);
  return { server: `https://${bracketed(host)}:${port}`, request: { ...bearer(token.trim()), ca } };
}

async function fromKubeconfig(lookup: Lookup, path: string): Promise<Connection> {
  // The parser's warnings are turned off, because they quote lines of the file.
  const config = parse(await lookup.file(path), { logLevel: "error" }) as Kubeconfig;
  const context = config.contexts?.find(({ name }) => name === config["current-context"])?.context;
  const cluster = config.clusters?.find(({ name }) => name === context?.["cluster"])?.cluster ?? {};
  const user = config.users?.find(({ name }) => name === context?.["user"])?.user ?? {};
  const server = cluster["server"] ?? refuse(`the current context of ${path} names no server`);
  if (user["exec"] ?? user["auth-provider"])
    refuse(`${path} uses a credential plugin; give it a token or a certificate`);
  const content = async (fields: Fields, name: string): Promise<string | undefined> => {
    const [data, file] = [fields[`${name}-data`], fields[name]];
    return data ? Buffer.from(data, "base64").toString() : file && lookup.file(resolve(dirname(path), file));
  };
  const token = user["token"] ?? (await content(user, "tokenFile"));
  const request = {
    ...(token && bearer(token.trim())),
    ca: await content(cluster, "certificate-authority"),
    cert: await content(user, "client-certificate"),
    key: await content(user, "client-key"),
    rejectUnauthorized: String(cluster["insecure-skip-tls-verify"]) !== "true",
  };
  return { server, request };
}
