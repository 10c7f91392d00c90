import { execFile } from "node:child_process";
import { createPrivateKey, createPublicKey, randomUUID } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { SignJWT } from "jose";
import type { ClientMetadata } from "oidc-provider";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, checkout, drover, freeTcpPorts, IdentityProvider, until } from "#test/support";

const SECRET = "the client secret, with + and % and enough bytes";
const folder = mkdtempSync(join(tmpdir(), "drover-sign-in-"));
const data = join(folder, "data");
const provider = new IdentityProvider(folder);
const root = randomUUID();
const callbackAddress = `127.0.0.1:${(await freeTcpPorts(1))[0]}`;
const RedirectURI = `http://${callbackAddress}/oidc/callback`;
const adasToken = { Name: "ada", Type: "client", Policies: ["reader"], ExpirationTTL: "1h0m0s" };
let agent: AgentProcess;

const withKey = (PrivateKey: object) => ({ OIDCClientAssertion: { KeySource: "private_key", PrivateKey } });
const credentials = {
  secret: { OIDCClientSecret: SECRET },
  public: {},
  hmac: { OIDCClientSecret: SECRET, OIDCClientAssertion: { KeySource: "client_secret" } },
  keyring: { OIDCClientAssertion: { KeySource: "nomad" } },
  key: withKey({ PemKey: provider.key, KeyID: "own" }),
  files: {
    OIDCClientID: "key",
    ...withKey({ PemKeyFile: join(folder, "key.pem"), PemCertFile: join(folder, "cert.pem") }),
  },
};

async function call<T>(path: string, body?: object, token: string = root, method = body ? "POST" : "GET"): Promise<T> {
  const answer = await fetch(`${agent.address}/v1/${path}`, {
    method,
    headers: { "x-nomad-token": token },
    body: body ? JSON.stringify(body) : null,
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${answer.status} ${text}`);
  return JSON.parse(text || "null") as T;
}

async function startAgent(): Promise<void> {
  writeFileSync(
    join(folder, "agent.hcl"),
    "acl { enabled = true }\nserver { enabled = true  raft_snapshot_threshold = 16 }",
  );
  agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", data], folder, undefined, "health");
}

async function addMethod(Name: string, config: object, Type = "OIDC"): Promise<{ ID: string }> {
  const Config = {
    OIDCDiscoveryURL: provider.issuer,
    DiscoveryCaPem: [provider.certificate],
    OIDCClientID: Name,
    OIDCScopes: ["groups"],
    AllowedRedirectURIs: [RedirectURI],
    ClaimMappings: { sub: "user" },
    ListClaimMappings: { groups: "groups" },
    ...config,
  };
  await call("acl/auth-method", {
    Name,
    Type,
    TokenLocality: "local",
    MaxTokenTTL: "1h",
    TokenNameFormat: "${value.user}",
    Config,
  });
  return call("acl/binding-rule", {
    AuthMethod: Name,
    Selector: "ops in list.groups",
    BindType: "policy",
    BindName: "reader",
  });
}

/** Signs in at the provider, and returns the request that would complete the sign-in. */
async function begin(AuthMethodName: string, user = "ada") {
  const request = { AuthMethodName, RedirectURI, ClientNonce: randomUUID() };
  const { AuthURL } = await call<{ AuthURL: string }>("acl/oidc/auth-url", request, "");
  const { searchParams: query } = await provider.visit(AuthURL, user);
  return { ...request, State: query.get("state"), Code: query.get("code"), Iss: query.get("iss") };
}

const complete = (request: object) => call("acl/oidc/complete-auth", request, "");
const login = (AuthMethodName: string, LoginToken: string) => call("acl/login", { AuthMethodName, LoginToken }, "");

function isOnDisk(text: string, below: string): boolean {
  return readdirSync(below, { recursive: true, withFileTypes: true }).some(
    (entry) => entry.isFile() && readFileSync(join(entry.parentPath, entry.name)).includes(text),
  );
}

beforeAll(async () => {
  await startAgent();
  await call("acl/bootstrap", { BootstrapSecret: root }, "");
  await call("acl/policy/reader", { Name: "reader", Rules: 'namespace "default" { policy = "read" }' });
  const ownKeys = { keys: [{ ...createPublicKey(provider.key).export({ format: "jwk" }), kid: "own" }] };
  const clients: ClientMetadata[] = [
    { client_id: "secret", client_secret: SECRET },
    { client_id: "public", token_endpoint_auth_method: "none" },
    { client_id: "hmac", token_endpoint_auth_method: "client_secret_jwt", client_secret: SECRET },
    {
      client_id: "keyring",
      token_endpoint_auth_method: "private_key_jwt",
      jwks: await agent.call("/.well-known/jwks.json"),
    },
    { client_id: "key", token_endpoint_auth_method: "private_key_jwt", jwks: ownKeys },
  ];
  await provider.start(clients.map((client) => ({ ...client, redirect_uris: [RedirectURI] })));
  await Promise.all(Object.entries(credentials).map(([name, config]) => addMethod(name, config)));
});

afterAll(async () => {
  provider.stop();
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

test.concurrent.each(Object.keys(credentials))("a user signs in through the OIDC client %s", async (name) => {
  expect(await complete(await begin(name))).toMatchObject(adasToken);
});

test.concurrent("a code works only once, and only for the sign-in that asked for it", async () => {
  const [ada, eve] = await Promise.all([begin("secret"), begin("secret", "eve")]);
  for (const change of [{ ClientNonce: "guess" }, { State: eve.State }, { AuthMethodName: "public" }])
    await expect(complete({ ...ada, ...change })).rejects.toThrow("400 the OIDC state");
  await expect(complete({ ...ada, RedirectURI: `${RedirectURI}/other` })).rejects.toThrow("is not allowed");
  await expect(complete({ ...ada, Iss: "https://other.test" })).rejects.toThrow(/401 .*issuer/);
  await expect(complete({ ...eve, Code: ada.Code })).rejects.toThrow(/401 .*invalid_grant/);
  await expect(complete(eve)).rejects.toThrow("no role or policy bindings matched");
  expect(await complete(ada)).toMatchObject(adasToken);
  await expect(complete(ada)).rejects.toThrow(/401 .*invalid_grant/);
});

test.concurrent.each([
  ["untrusted", { DiscoveryCaPem: [] }, /503 .*self-signed certificate/],
  ["wrong-secret", { OIDCClientID: "secret", OIDCClientSecret: "wrong" }, /401 .*invalid_client/],
  ["other-audience", { BoundAudiences: ["other"] }, /401 .*invalid audience/],
  ["no-user-info", { OIDCDisableUserInfo: true }, /400 no role or policy/],
  ["private-key-in-public", { JWTValidationPubKeys: [provider.key] }, /400 .*contains a private key/],
  ["missing-file", withKey({ PemKeyFile: join(folder, "missing"), KeyID: "own" }), /400 invalid PrivateKey: ENOENT/],
])("the method %s is refused with its reason", async (name, config, reason) => {
  const signedIn = addMethod(name, { OIDCClientID: "public", ...config })
    .then(() => begin(name))
    .then(complete);
  await expect(signedIn).rejects.toThrow(reason);
});

test.concurrent("a JWT method discovers its keys and issuer, and deleting it also deletes its rules", async () => {
  const sign = (iss: string) =>
    new SignJWT({ iss, sub: "ada", groups: ["ops"] })
      .setExpirationTime("1h")
      .setProtectedHeader({ alg: "RS256" })
      .sign(createPrivateKey(provider.key));
  const rule = await addMethod("ci", {}, "JWT");
  expect(await login("ci", await sign(provider.issuer))).toMatchObject(adasToken);
  await expect(login("ci", await sign("other"))).rejects.toThrow("invalid JWT issuer");
  await expect(login("secret", await sign(provider.issuer))).rejects.toThrow("does not accept login tokens");
  const updated = await drover(
    ["acl", "binding-rule", "update", "-token", root, "-description", "new", rule.ID],
    folder,
    agent.address,
  );
  expect(updated.out).toMatch(/Description += new\n.*\nSelector += "ops in list.groups"/);
  await call("acl/auth-method/ci", undefined, root, "DELETE");
  await expect(call(`acl/binding-rule/${rule.ID}`)).rejects.toThrow("404");
});

test.concurrent("the command refuses a misspelt key in the configuration of a method", async () => {
  const args = ["acl", "auth-method", "update", "-token", root, "-config", '{"BoundAudience":["a"]}', "public"];
  const { code, out } = await drover(args, folder, agent.address);
  expect([code, out]).toEqual([1, expect.stringContaining('the key "BoundAudience" is unknown')]);
});

test.concurrent("`login` waits for the browser, and works although the old token is invalid", async () => {
  const args = ["login", "-method", "secret", "-oidc-callback-addr", callbackAddress, "-t", "{{.SecretID}}"];
  const env = { DROVER_ADDR: agent.address, DROVER_TOKEN: randomUUID(), BROWSER: "/nonexistent" };
  const command = promisify(execFile)(process.execPath, [join(checkout, "bin/drover"), ...args], {
    env,
    timeout: 60_000,
  });
  let printed = "";
  command.child.stderr?.on("data", (chunk: string) => (printed += chunk));
  const address = await until("the address is printed", () => /(https:\S+)\n/.exec(printed)?.[1]);
  expect((await fetch(`${RedirectURI}?state=forged&error=access_denied`)).status).toBe(404);
  await fetch(await provider.visit(address, "ada"));
  const token = (await command).stdout.trim();
  expect(await call("jobs", undefined, token)).toEqual([]);
  await expect(call("acl/auth-method/secret", undefined, token)).rejects.toThrow("403");
});

test("CVE-2025-1296: secrets are in no answer and no file, and survive an update, a rotation and a kill", async () => {
  const shown = await Promise.all(["secret", "key"].map((name) => call<{ Config: object }>(`acl/auth-method/${name}`)));
  const updated = await until("a snapshot is written", async () => {
    const answers = await Promise.all(shown.map((method) => call("acl/auth-method", method)));
    return readdirSync(join(data, "server/snapshots")).some((name) => !name.endsWith(".tmp")) && answers;
  });
  const moved = { ...shown[0], Config: { ...shown[0]?.Config, OIDCDiscoveryURL: "https://localhost" } };
  await expect(call("acl/auth-method", moved)).rejects.toThrow("stands for a stored secret");
  const keys = () => call<{ KeyID: string; State: string }[]>("operator/keyring/keys");
  await call("operator/keyring/rotate?full=true", {});
  const old = await until("the old key is unused", async () =>
    (await keys()).find(({ State }) => State === "inactive"),
  );
  await call(`operator/keyring/key/${old.KeyID}`, undefined, root, "DELETE");
  await agent.kill();

  expect(isOnDisk(provider.issuer, join(data, "server/snapshots"))).toBe(true);
  for (const secret of [SECRET, provider.key.split("\n")[10] ?? ""]) {
    expect(JSON.stringify([shown, updated, agent.output])).not.toContain(secret);
    expect(isOnDisk(secret, data)).toBe(false);
  }
  await startAgent();
  for (const name of ["secret", "key"]) expect(await complete(await begin(name))).toMatchObject(adasToken);
});

test("an address that floods the server is refused", async () => {
  const flood = async (): Promise<void> => {
    for (let count = 0; count < 1300; count++)
      await call("acl/oidc/auth-url", { AuthMethodName: "public", RedirectURI, ClientNonce: "n" }, "");
  };
  await expect(flood()).rejects.toThrow("429 too many sign-in requests");
});
