/** The valid and the hostile values from which requests are made. None of them names another machine. */

/** All named objects, such as jobs, namespaces and policies, share these few names, which keeps the state small. */
export const names = ["web", "batch", "cron", "system", "extra"];

export const words = [
  names,
  ["", "default", "global", "*", "main", "all", "service", "sysbatch", "client", "management", "host", "csi"],
  ["eligible", "ineligible", "spread", "advisory", "JWT", "OIDC", "policy", "role", "local", "nomad", "http", "tcp"],
  ["stdout", "end", "signal", "SIGHUP", "1s", "10m", "=", "regexp", "${node.class}", "jobs", "allocs", "prometheus"],
  ["127.0.0.1:1", "http://127.0.0.1:1/", "local/file", "0 0 1 1 *", "UTC", "1|key", "Job:web", '["ls"]', "pending"],
].flat();

export const hostileWords = [
  ["__proto__", "constructor", "toString", "\0", "a\0b", "\r\n", " ", "..", "../../x", "/", "%", "%00", "%zz", "\\"],
  ["\ud800", "\uffff", "größe🙂", "İ", "${", "{{", "(", "[a-", "(a*)*b", '"', "-1", "0", "1e400", "NaN", "1.5", "0x10"],
  [
    "9007199254740993",
    "-9223372036854775809",
    "99999999999h",
    "-5s",
    "0.",
    "1.a",
    "9.00000000-0000-0000-0000-000000000000",
  ],
  ["00000000-0000-0000-0000-000000000000", "FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF", "-".repeat(36), "ab".repeat(18)],
  ["x".repeat(129), "é".repeat(1500)],
].flat();

/** A string that begins with this mark is written to JSON without quotes. */
export const LITERAL = "@@";
export const hostileValues: readonly unknown[] = [
  [
    null,
    true,
    -1,
    0.5,
    65_536,
    2 ** 31,
    2 ** 53 - 1,
    -(2 ** 53 - 1),
    1e18,
    -1e18,
    [],
    {},
    [null],
    [[]],
    [{}],
    { "": null },
  ],
  ["1e400", "-0", "9223372036854775807", "18446744073709551616", "1e-400"].map((literal) => LITERAL + literal),
  `${LITERAL}${"[".repeat(3000)}${"]".repeat(3000)}`,
  ["0000-01-01T00:00:00Z", "9999-12-31T23:59:60-23:59", "1969-12-31T23:59:59Z", "===="],
].flat();

export const hostileBodies = [
  "",
  " ",
  "null",
  "[]",
  "0",
  '""',
  "{",
  '{"Job":{}}',
  '{"Job":[]}',
  "\ufeff{}",
  "{}{}",
  "\0",
];

export const filters = [
  ['Name == "web"', 'ID != ""', 'Status matches "^r"', '"web" in Name', "Meta is empty", "CreateIndex == 1"],
  [
    'Meta.a == "b"',
    'not (Name == "a" or ID contains "b")',
    'any TaskGroups as g { g.Name == "web" }',
    "Hash is not empty",
  ],
  ['Name matches "("', "CreateIndex == 1e400", '"/Name/0" == 1', "constructor is empty", "Name ==", "(".repeat(500)],
].flat();

export const hostileHeaders = [
  ["Accept-Encoding: gzip", "Origin: http://127.0.0.1:1", "Origin: null", "Sec-Fetch-Site: cross-site"],
  ["Content-Type: ;;", "Content-Type: application/json", "Content-Type: text/plain; charset=utf-16"],
  [
    "Content-Encoding: gzip",
    "Authorization: Bearer a.b.c",
    "Authorization: Basic \xff",
    "Expect: 100-continue",
    "Expect: x",
  ],
  [
    "X-Drover-Node: :",
    "X-Drover-Node: a:b",
    "X-Drover-Agent-Node: \xff",
    "X-Drover-Task: 1",
    "Trailer: x",
    "Range: bytes=1-",
  ],
  ["Connection: close", "Connection: Upgrade\r\nUpgrade: h2c", "Connection: Upgrade\r\nUpgrade: websocket"],
  ["Transfer-Encoding: chunked", "Content-Length: -1", "a b: c", "X: \0", `X: ${"x".repeat(20_000)}`],
].flat();

export const WEBSOCKET_HEADERS =
  "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

const kindsOfJobs: ReadonlyMap<string, object> = new Map([
  ["batch", { Type: "batch", ParameterizedJob: {} }],
  ["cron", { Type: "batch", Periodic: { Spec: "0 0 1 1 *" } }],
  ["system", { Type: "system" }],
]);

export function jobOf(id: string): object {
  const task = {
    Name: "main",
    Driver: "raw_exec",
    Config: { command: "true" },
    Resources: { CPU: 100, MemoryMB: 100 },
  };
  const rollout = kindsOfJobs.has(id) ? {} : { Scaling: { Min: 0, Max: 3 }, Update: { Canary: 1 } };
  return { ID: id, ...kindsOfJobs.get(id), TaskGroups: [{ Name: "web", Count: 1, Tasks: [task], ...rollout }] };
}

const JOB_FILE = 'job "web" {\n task "main" {\n driver = "raw_exec"\n config {\n command = "true"\n }\n }\n}\n';
const jwtConfig = { JWKSURL: "http://127.0.0.1:1/" };

/**
 * Valid request bodies, by patterns for the names of their endpoints. `id` is the path parameter, or a name if the path
 * has none. An endpoint that is not listed gets a body that only names its object.
 */
export const bodies: readonly (readonly [RegExp, (id: string, name: string) => object])[] = [
  [/^jobs?\.(?:register|update|validate|plan)$/, (id) => ({ Job: jobOf(id), Diff: true })],
  [/^jobs\.parse$/, () => ({ JobHCL: JOB_FILE })],
  [/^jobs\.statuses$/, (id) => ({ Jobs: [{ ID: id }] })],
  [/^job\.scale$/, () => ({ Count: 2, Target: { Group: "web" } })],
  [/^deployment\./, (id) => ({ DeploymentID: id, All: true })],
  [/^evaluations\.delete$/, () => ({ Filter: 'Status == "complete"' })],
  [/^node\.eligibility$/, () => ({ Eligibility: "eligible" })],
  [/^node\.drain$/, () => ({ MarkEligible: true })],
  [/^client\.meta\./, () => ({ Meta: { a: "b" } })],
  [/^search\./, (id) => ({ Context: "jobs", Prefix: id, Text: id })],
  [/^variable\./, () => ({ Items: { a: "b" } })],
  [/^volume\./, (_, name) => ({ Volume: { Name: name, PluginID: "mkdir" } })],
  [
    /^csi\.(?:register|create)/,
    (id) => ({
      Volumes: [
        {
          ID: id,
          PluginID: "disks",
          RequestedCapabilities: [{ AccessMode: "single-node-writer", AttachmentMode: "file-system" }],
        },
      ],
    }),
  ],
  [/^quota\./, (id) => ({ Name: id, Limits: [{ Region: "global", RegionLimit: { CPU: 1000 } }] })],
  [
    /^admission\./,
    () => ({ EnforcementLevel: "advisory", Policy: 'rule "r" {\n require = "true"\n message = "m"\n}\n' }),
  ],
  [
    /^acl\.policy\./,
    (id) => ({ Name: id, Rules: 'namespace "default" { policy = "write" }\nnode { policy = "read" }' }),
  ],
  [/^acl\.role\.create$/, (id) => ({ Name: id, Policies: [{ Name: "web" }] })],
  [/^acl\.role\./, (id, name) => ({ ID: id, Name: name, Policies: [{ Name: "web" }] })],
  [/^acl\.token\.create$/, () => ({ Type: "client", Policies: ["web"] })],
  [/^acl\.token\./, (id) => ({ AccessorID: id, Type: "client", Policies: ["web"] })],
  [
    /^acl\.auth-method\./,
    (id) => ({ Name: id, Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config: jwtConfig }),
  ],
  [/^acl\.binding-rule\.create$/, () => ({ AuthMethod: "web", BindType: "policy", BindName: "web" })],
  [/^acl\.binding-rule\./, (id) => ({ ID: id, AuthMethod: "web", BindType: "policy", BindName: "web" })],
  [
    /^acl\.(?:login|oidc)/,
    (id) => ({ AuthMethodName: id, LoginToken: "a.b.c", ClientNonce: "n", RedirectURI: "http://127.0.0.1:1/" }),
  ],
  [/^agent\.keyring\./, () => ({ Key: Buffer.alloc(32).toString("base64") })],
];

export function bodyOf(endpoint: string): (id: string, name: string) => object {
  return bodies.find(([pattern]) => pattern.test(endpoint))?.[1] ?? ((id) => ({ Name: id, JobID: id }));
}
