import { createHash, createHmac, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer, type ServerOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { jwtVerify } from "jose";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { writeCertificates } from "#cli/cluster";
import { discover, parseAutoJoin } from "./mod.ts";

const folder = mkdtempSync(join(tmpdir(), "auto-join-"));
afterAll(() => rmSync(folder, { recursive: true }));

function written(name: string, content: string): string {
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

type Answer = string | object | undefined;
type Api = (url: URL, request: IncomingMessage, body: string) => Answer | Promise<Answer>;

/** Starts a fake provider. If `api` returns nothing, it answers with an error that echoes the request, as AWS does. */
async function serve(api: Api, tls?: ServerOptions): Promise<string> {
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = await text(request);
    const answer = await api(new URL(request.url ?? "", origin), request, body);
    const refusal = { code: "AuthFailure", message: [request.headers, body] };
    response.writeHead(answer ? 200 : 401).end(typeof answer === "string" ? answer : JSON.stringify(answer ?? refusal));
  };
  const server = tls ? createTlsServer(tls) : createServer();
  server.on("request", (request, response) => void respond(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const origin = `${tls ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return origin;
}

async function find(string: string, variables: Record<string, string> = {}, isConfigured = true): Promise<string> {
  const found = await discover(string, { environment: { HOME: folder, ...variables }, isConfigured });
  return found.ok ? found.value.join(" ") : found.failure.message;
}

test("values may be quoted, and errors repeat no part of the string", () => {
  const parsed = parseAutoJoin(String.raw` provider=aws  tag_key="a \"b\" \\" tag_value=c== `);
  expect(parsed.ok && [...parsed.value.settings.values()]).toEqual(["aws", 'a "b" \\', "c=="]);
  const wrong = [
    "provider=HUSH",
    "provider=aws HUSH",
    'provider=aws region="HUSH',
    "provider=k8s HUSH=",
    "provider=aws region=HUSH",
  ];
  for (const string of [...wrong, "provider=k8s namespace=HUSH namespace=HUSH", "exec=HUSH"]) {
    expect(parseAutoJoin(string).ok).toBe(false);
    expect(JSON.stringify(parseAutoJoin(string))).not.toContain("HUSH");
  }
});

/** Checks a signature as in https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html */
function isSigned({ headers }: IncomingMessage, body: string, service: string): boolean {
  const [, key, scope = "", names = "", signature] =
    /Credential=(\w+)\/(\S+), SignedHeaders=(\S+), Signature=(\w+)/.exec(headers.authorization ?? "") ?? [];
  const sha = (data: string): string => createHash("sha256").update(data).digest("hex");
  const lines = names.split(";").map((name) => `${name}:${String(headers[name])}\n`);
  const canonical = ["POST", "/", "", lines.join(""), names, sha(body)].join("\n");
  const signed = ["AWS4-HMAC-SHA256", headers["x-amz-date"], scope, sha(canonical)].join("\n");
  const expected = [...scope.split("/"), signed].reduce<Buffer>(
    (secret, data) => createHmac("sha256", secret).update(data).digest(),
    Buffer.from(`AWS4secret-${key}`),
  );
  const hasSession = headers["x-amz-security-token"] === (key === "ROLE" ? "session" : undefined);
  return hasSession && scope.includes(`/eu-west-1/${service}/`) && signature === expected.toString("hex");
}

const ec2: Api = ({ pathname }, request, body) => {
  const role = { AccessKeyId: "ROLE", SecretAccessKey: "secret-ROLE", Token: "session" };
  if (pathname === "/container") return request.headers.authorization === "pod" ? role : undefined;
  if (pathname === "/latest/api/token") return request.method === "PUT" ? "imds" : undefined;
  const metadata = {
    "placement/region": "eu-west-1",
    "iam/security-credentials/": "web",
    "iam/security-credentials/web": role,
  };
  if (request.headers["x-aws-ec2-metadata-token"] === "imds")
    return new Map(Object.entries(metadata)).get(pathname.replace("/latest/meta-data/", ""));
  const form = new URLSearchParams(body);
  if (!isSigned(request, body, "ec2") || form.get("Filter.2.Value.1") !== "running") return undefined;
  if (form.get("Filter.1.Name") !== "tag:role" || form.get("Filter.1.Value.1") !== "my server")
    return "<reservationSet/>";
  const page = form.get("NextToken") === "a+b=" ? 2 : 1;
  return `<DescribeInstancesResponse><reservationSet><item><instancesSet><item><instanceId>i-${page}</instanceId>
    <privateIpAddress>10.0.0.${page}</privateIpAddress>${page === 1 ? "<ipAddress>3.0.0.1</ipAddress>" : ""}
    <networkInterfaceSet><item><privateIpAddress>10.9.9.9</privateIpAddress><ipv6AddressesSet><item>
    <ipv6Address>2001:db8::${page}</ipv6Address></item></ipv6AddressesSet></item></networkInterfaceSet>
    </item></instancesSet></item></reservationSet>${page === 1 ? "<nextToken>a+b=</nextToken>" : ""}</DescribeInstancesResponse>`;
};

test("aws finds instances with credentials from every source", async () => {
  const url = await serve(ec2);
  const [string, both] = ['provider=aws tag_key=role tag_value="my server"', "10.0.0.1 10.0.0.2"];
  const withKey = `${string} region=eu-west-1 endpoint=${url} access_key_id=KEY secret_access_key=`;
  expect(await find(`${withKey}secret-KEY`, { AWS_SESSION_TOKEN: "foreign" })).toBe(both);
  expect(await find(`${withKey}secret-KEY addr_type=public_v4`)).toBe("3.0.0.1");
  expect(await find(`${withKey}secret-KEY addr_type=public_v6`)).toBe("2001:db8::1 2001:db8::2");
  expect(await find(`${withKey}wrong session_token=HUSH`)).toBe(`aws: ${url} answers with status 401 (AuthFailure)`);
  const file = written(
    "aws",
    "[default]\naws_access_key_id = NO\n[ops]\naws_access_key_id = F\naws_secret_access_key = secret-F",
  );
  for (const source of [
    { AWS_ACCESS_KEY_ID: "E", AWS_SECRET_ACCESS_KEY: "secret-E" },
    { AWS_SHARED_CREDENTIALS_FILE: file, AWS_PROFILE: "ops" },
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/container`, AWS_CONTAINER_AUTHORIZATION_TOKEN: "pod" },
  ])
    expect(await find(string, { ...source, AWS_ENDPOINT_URL: url, AWS_REGION: "eu-west-1" })).toBe(both);
  const instance = { AWS_ENDPOINT_URL: url, AWS_EC2_METADATA_SERVICE_ENDPOINT: url };
  expect(await find(string, instance)).toBe(both);
  expect(await find("provider=aws tag_key=role tag_value=other", instance)).toBe("aws: no running machine matches");
});

test("aws finds the tasks of ECS", async () => {
  const url = await serve((_, request, body) => {
    const { nextToken, tasks = [] } = JSON.parse(body) as { nextToken?: string; tasks?: string[] };
    const action = isSigned(request, body, "ecs") && String(request.headers["x-amz-target"]).split(".")[1];
    if (action === "ListClusters") return { clusterArns: ["main"] };
    if (action === "ListTasks") return nextToken ? { taskArns: ["3"] } : { taskArns: ["1", "2"], nextToken: "more" };
    const described = tasks.map((id) => ({
      lastStatus: "RUNNING",
      tags: [{ key: "role", value: id === "2" ? "web" : "server" }],
      attachments: [{ details: [{ name: "privateIPv4Address", value: `10.0.0.${id}` }] }],
    }));
    return action === "DescribeTasks" ? { tasks: described } : undefined;
  });
  const string = "provider=aws service=ecs tag_key=role tag_value=server access_key_id=K secret_access_key=secret-K";
  expect(await find(`${string} region=eu-west-1 endpoint=${url}`)).toBe("10.0.0.1 10.0.0.3");
});

test("a caller of the API cannot choose where credentials go or which files are read", async () => {
  const aws = "provider=aws tag_key=a tag_value=b";
  for (const string of [
    `${aws} endpoint=http://evil`,
    "provider=gce credentials_file=/x",
    "provider=k8s kubeconfig=/x",
  ])
    expect(await find(string, {}, false)).toContain("is allowed only in the agent's configuration");
  expect(await find(`${aws} region=evil.example/`, {}, false)).toBe("aws: region must be a name such as eu-west-1");
});

test("gce finds instances with a service account, a user or the metadata service", async () => {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const machine = (id: number, tag: string) => ({
    tags: { items: [tag] },
    labels: { id: `n${id}` },
    networkInterfaces: [{ networkIP: `10.0.0.${id}` }],
  });
  const url = await serve(async ({ pathname, searchParams, href }, { headers }, body) => {
    const [granted, form] = [{ access_token: "granted" }, new URLSearchParams(body)];
    if (
      form.get("refresh_token") === "refresh" ||
      (headers["metadata-flavor"] === "Google" && pathname.endsWith("/default/token"))
    )
      return granted;
    if (pathname === "/token")
      return jwtVerify(form.get("assertion") ?? "", publicKey, { issuer: "me@shop", audience: href }).then(
        () => granted,
        () => undefined,
      );
    if (headers["metadata-flavor"] === "Google") return "shop";
    const path = headers.authorization === "Bearer granted" && pathname.replace("/compute/v1/projects/shop/", "");
    if (path === "zones" && searchParams.get("filter") === "name eq eu-.*") return { items: [{ name: "eu-a" }] };
    if (path === "zones/eu-a/instances") return { items: [machine(1, "server")] };
    if (path !== "aggregated/instances") return undefined;
    if (searchParams.has("pageToken")) return { items: { "zones/us-a": { instances: [machine(3, "server")] } } };
    return {
      items: { "zones/eu-a": { instances: [machine(1, "server"), machine(2, "web")] }, "zones/eu-b": {} },
      nextPageToken: "2",
    };
  });
  const api = { CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE: `${url}/compute/v1/` };
  const file = (name: string, fields: object): string =>
    written(name, JSON.stringify({ token_uri: `${url}/token`, project_id: "shop", ...fields }));
  const account = file("account", {
    type: "service_account",
    client_email: "me@shop",
    private_key: privateKey.export({ type: "pkcs8", format: "pem" }),
  });
  const user = file("user", { type: "authorized_user", client_id: "a", client_secret: "b", refresh_token: "refresh" });
  expect(await find(`provider=gce tag_value=server credentials_file=${account}`, api)).toBe("10.0.0.1 10.0.0.3");
  expect(await find("provider=gce label_key=id label_value=n2", { ...api, GOOGLE_APPLICATION_CREDENTIALS: user })).toBe(
    "10.0.0.2",
  );
  expect(
    await find("provider=gce tag_value=server zone_pattern=eu-.*", { ...api, GCE_METADATA_HOST: new URL(url).host }),
  ).toBe("10.0.0.1");
  expect(await find(`provider=gce tag_value=a credentials_file=${written("broken", "HUSH")}`)).toBe(
    "gce: an answer or a credential has an unexpected form",
  );
});

test("azure finds tagged interfaces and scale sets", async () => {
  const card = (id: number, role: string) => ({
    tags: { role },
    properties: { ipConfigurations: [{ properties: { privateIPAddress: `10.0.0.${id}` } }] },
  });
  const url = await serve(({ pathname, searchParams, origin, href }, { headers }, body) => {
    const [granted, form] = [{ access_token: "granted" }, new URLSearchParams(body)];
    if (pathname === "/tenant/oauth2/v2.0/token")
      return form.get("client_secret") === "s=" && form.get("scope") === `${origin}/.default` ? granted : undefined;
    if (headers["metadata"] === "true") return searchParams.get("resource") === `${origin}/` ? granted : "sub";
    const path = headers.authorization === "Bearer granted" && pathname.replace("/subscriptions/sub/", "");
    if (path === "resourceGroups/g/providers/Microsoft.Compute/virtualMachineScaleSets/s/networkInterfaces")
      return { value: [card(7, "")] };
    if (path !== "providers/Microsoft.Network/networkInterfaces") return undefined;
    return searchParams.has("skip")
      ? { value: [card(3, "server")] }
      : { value: [card(1, "server"), card(2, "web")], nextLink: `${href}&skip=2` };
  });
  const api = { AZURE_RESOURCE_MANAGER_ENDPOINT: url, AZURE_AUTHORITY_HOST: url };
  const string = "provider=azure tag_name=role tag_value=server subscription_id=sub tenant_id=tenant client_id=me";
  expect(await find(`${string} secret_access_key="s="`, api)).toBe("10.0.0.1 10.0.0.3");
  expect(await find(string, { ...api, ARM_CLIENT_SECRET: "HUSH" })).toBe(
    `azure: ${url} answers with status 401 (AuthFailure)`,
  );
  expect(
    await find("provider=azure resource_group=g vm_scale_set=s", { ...api, AZURE_POD_IDENTITY_AUTHORITY_HOST: url }),
  ).toBe("10.0.0.7");
});

test("digitalocean follows page links, but refuses a link to another server and an endless list", async () => {
  const droplet = (id: number, slug: string) => ({
    region: { slug },
    networks: {
      v4: [
        { type: "public", ip_address: "3.0.0.1" },
        { type: "private", ip_address: `10.0.0.${id}` },
      ],
    },
  });
  const url = await serve(({ searchParams, href }, { headers }) => {
    if (headers.authorization !== "Bearer token") return undefined;
    if (searchParams.has("page")) return { droplets: [droplet(3, "ams3")], links: {} };
    const next =
      { server: `${href}&page=2`, endless: href }[searchParams.get("tag_name") ?? ""] ?? "http://evil.example/";
    return { droplets: [droplet(1, "ams3"), droplet(2, "nyc1")], links: { pages: { next } } };
  });
  const api = { DIGITALOCEAN_API_URL: url, DIGITALOCEAN_TOKEN: "token" };
  expect(await find("provider=digitalocean tag_name=server region=ams3", api)).toBe("10.0.0.1 10.0.0.3");
  expect(await find("provider=digitalocean tag_name=server api_token=wrong", api)).toContain("status 401");
  expect(await find("provider=digitalocean tag_name=away", api)).toContain("on another server");
  expect(await find("provider=digitalocean tag_name=endless", api)).toContain("more than 200 requests");
});

test("k8s finds ready pods with a kubeconfig or a service account", async () => {
  mkdirSync(join(folder, "private"));
  writeCertificates(folder, ["eu"]);
  const names = ["ca", "eu-server", "eu-server-key"].map((name) => `private/${name}.pem`);
  const [ca = "", cert = "", key = ""] = names.map((name) => readFileSync(join(folder, name), "utf8"));
  const pod = (id: number, ready: string, port?: string) => ({
    metadata: { annotations: { "consul.hashicorp.com/auto-join-port": port } },
    spec: { containers: [{ ports: [{ name: "serf", containerPort: 5000, hostPort: 6000 }] }] },
    status: {
      phase: "Running",
      podIP: `10.0.0.${id}`,
      hostIP: `10.1.0.${id}`,
      conditions: [{ type: "Ready", status: ready }],
    },
  });
  const api: Api = ({ pathname, searchParams }, { headers, socket }) => {
    if (headers.authorization !== "Bearer token" && !(socket as TLSSocket).authorized) return undefined;
    if (pathname !== "/api/v1/namespaces/ops/pods" || searchParams.get("labelSelector") !== "app=drover")
      return undefined;
    if (searchParams.has("continue")) return { metadata: {}, items: [pod(3, "True", "serf")] };
    return { metadata: { continue: "more" }, items: [pod(1, "True"), pod(2, "False")] };
  };
  const url = await serve(api, { ca, cert, key, requestCert: true, rejectUnauthorized: false });
  const string = 'provider=k8s namespace=ops label_selector="app=drover"';
  const config = (cluster: string, user: string): string =>
    written(
      "kubeconfig",
      `current-context: c\ncontexts: [{name: c, context: {cluster: k, user: u}}]\nclusters: [{name: k, cluster: {server: "${url}", ${cluster}}}]\nusers: [{name: u, user: {${user}}}]`,
    );
  const trusting = `certificate-authority-data: ${btoa(ca)}`;
  const certified = config(trusting, `client-certificate: ${names[1]}, client-key: ${names[2]}`);
  expect(await find(`${string} kubeconfig=${certified}`)).toBe("10.0.0.1 10.0.0.3:5000");
  expect(await find(string, { KUBECONFIG: config(trusting, "token: wrong") })).toContain("status 401");
  expect(await find(string, { KUBECONFIG: config("", "token: token") })).toMatch(/failed: .*(CERT|VERIFY)/);
  written("var/run/secrets/kubernetes.io/serviceaccount/token", "token\n");
  written("var/run/secrets/kubernetes.io/serviceaccount/ca.crt", ca);
  const inPod = {
    KUBERNETES_SERVICE_HOST: "127.0.0.1",
    KUBERNETES_SERVICE_PORT: new URL(url).port,
    CONTAINER_SANDBOX_MOUNT_POINT: folder,
  };
  expect(await find(`${string} host_network=true`, inPod)).toBe("10.1.0.1 10.1.0.3:6000");
});

test("a wrong setting is not blamed on the credentials", async () => {
  const found = await discover("provider=gce", { environment: {}, isConfigured: true });
  expect(found).toMatchObject({ failure: { hint: "correct the auto-join string" } });
});
