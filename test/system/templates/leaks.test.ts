import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type AllocRow, PostgresProcess, postgresProgram, rootComponents, WatchedJob } from "#test/support";
import { hasServers, useServers } from "./fixture.ts";

const servers = useServers();
const secrets = Array.from({ length: 200 }, () => `s${randomBytes(12).toString("hex")}`);
const read = (job: string, index: number): string => `(secret "secret/default/${job}/${index}")`;
/** The number of secrets that the job `owner` reads. Each of the remaining secrets goes to a faulty template. */
const KEPT = 188;

/** Each of these templates gets one secret as `.`, and fails while it uses that secret. */
const failing = [
  "{{ parseInt . }}",
  "{{ toUpper . | parseBool }}",
  "{{ range base64Encode . }}{{ end }}",
  '{{ print (toUpper .) (printf "%03000d" 1) | parseFloat }}',
  '{{ parseYAML (print "a: *" (toUpper .)) }}',
  '{{ file (print "local/" .) }}',
  '{{ secret "transit/encrypt/a" . }}',
  '{{ env "VAULT_TOKEN" | print . | parseInt }}',
  '{{ . }}="',
];
const waiting = ['{{ key (print "by/" .) }}', '{{ secret (print "secret/foreign/" .) }}'];

async function seed(job: string, index: number): Promise<void> {
  await servers.vault.call(`secret/data/default/${job}/${index}`, { data: { value: secrets[index] } });
}

async function runMistake(text: string | undefined, offset: number): Promise<void> {
  const [id, index] = [`mistake-${offset}`, KEPT + offset];
  await seed(id, index);
  const EmbeddedTmpl = text
    ? `{{ with ${read(id, index)} }}{{ with .Data.data.value }}${text}{{ end }}{{ end }}`
    : `{{! Handlebars }}{{#with ${read(id, index)} }}{{parseInt (toUpper Data.data.value)}}{{/with}}`;
  const job = await servers.region.run(id, [{ EmbeddedTmpl, DestPath: "secrets/out", Envvars: true }], {
    Vault: { Env: true },
  });
  await job.reports(text && waiting.includes(text) ? "/[redacted])" : "Template failed");
}

/** Runs a job whose first task reads the secrets. Its second task starts later, and prints everything it can reach. */
async function runOwner(): Promise<WatchedJob> {
  for (let index = 0; index < KEPT; index++) await seed("owner", index);
  const lines = secrets
    .slice(0, KEPT)
    .map((_, index) => `S${index}={{ with ${read("owner", index)} }}{{ .Data.data.value }}{{ end }}`);
  const data = join(servers.region.folder, "data");
  const search = `env; cat /proc/*/environ /proc/*/cmdline /secrets/* ../main/secrets/* ${data}/alloc/*/*/secrets/*; echo searched`;
  const Templates = [{ EmbeddedTmpl: lines.join("\n"), DestPath: "secrets/all", Envvars: true }];
  const Tasks = [
    { ...isolatedTask("main", "exec sleep 600"), Vault: { Env: true }, Templates },
    { ...isolatedTask("other", search), Lifecycle: { Hook: "poststart" } },
  ];
  const job = await WatchedJob.run(servers.region.agent, data, "owner", "", { group: { Tasks } });
  await job.prints("searched", "alloc/logs/other.stdout.0");
  return job;
}

/**
 * Runs a task that uses a leased password and one whose template fails on it. Returns all passwords that Vault has
 * issued.
 */
async function runLeases(): Promise<string[]> {
  const { region, vault } = servers;
  const postgres = await PostgresProcess.start();
  onTestFinished(() => postgres.stop());
  await postgres.query("CREATE TABLE issued (password text)");
  await vault.connectDatabase(postgres.url);
  const creation_statements = "INSERT INTO issued VALUES ('{{password}}')";
  await vault.call("database/roles/app", { db_name: "postgres", creation_statements });
  await vault.addRole("database", ["database/creds/app"]);
  const run = (id: string, pipe: string) => {
    const EmbeddedTmpl = `P={{ (secret "database/creds/app").Data.password ${pipe} }}`;
    const Secrets = [{ Name: "db", Provider: "vault", Path: "database/creds/app" }];
    const task = { Vault: { Role: "database" }, Secrets, Env: { BLOCK: "${secret.db.password}" } };
    return region.run(id, [{ EmbeddedTmpl, DestPath: "secrets/all", Envvars: true }], task);
  };
  const [leased, mistaken] = await Promise.all([run("leased", ""), run("leased-mistake", "| parseInt")]);
  await Promise.all([leased.prints("up\n"), mistaken.reports("Template failed")]);
  const passwords = await postgres.query("SELECT password FROM issued");
  expect(passwords).toContain(leased.read("main/secrets/all").slice("P=".length));
  return passwords;
}

function isolatedTask(Name: string, script: string): object {
  const LogConfig = { MaxFiles: 1, MaxFileSizeMB: 1 };
  return {
    Name,
    Driver: "exec",
    Config: { command: "/bin/sh", args: ["-c", script] },
    Resources: { CPU: 20, MemoryMB: 64 },
    LogConfig,
  };
}

async function apiAnswers(): Promise<[string, string][]> {
  const { agent } = servers.region;
  const allocs = await agent.call<(AllocRow & { JobID: string; NodeID: string })[]>("/v1/allocations");
  const paths = allocs.flatMap(({ ID, JobID, NodeID }) => [
    `allocation/${ID}`,
    `job/${JobID}`,
    `node/${NodeID}`,
    `client/allocation/${ID}/templates`,
    ...["all", "vault_token"].map((name) => `client/fs/cat/${ID}?path=main/secrets/${name}`),
  ]);
  const all = new Set([...paths, "allocations", "evaluations", "agent/self", "metrics"]);
  return Promise.all(
    Array.from(
      all,
      async (path): Promise<[string, string]> => [path, await (await fetch(`${agent.address}/v1/${path}`)).text()],
    ),
  );
}

/** Reads the event stream from its beginning up to now. A newly registered job marks the end. */
async function streamedEvents(): Promise<string> {
  // Node cancels the body of a response that has been garbage-collected, so the response itself must be kept.
  const response = await fetch(`${servers.region.agent.address}/v1/event/stream?index=1`);
  await servers.region.run("last-event", [], {}, "true");
  let text = "";
  for await (const chunk of response.body as AsyncIterable<Uint8Array>) {
    text += Buffer.from(chunk).toString();
    if (text.includes("last-event")) break;
  }
  return text;
}

/** Returns the logs of the agent and the tasks, the state of server and client, and the command lines of all processes. */
function filesAndProcesses(): [string, string][] {
  const files = readdirSync(servers.region.folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/\/main\/(secrets|private)/.test(entry.parentPath))
    .map((entry) => join(entry.parentPath, entry.name));
  const processes = readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? `/proc/${name}/cmdline` : []));
  return [...files, ...processes].map((path) => [path, readIfPresent(path)]);
}

function readIfPresent(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}

test.skipIf(!hasServers || !postgresProgram("postgres") || !rootComponents("/usr/sbin/runc"))(
  "200 secrets and leased passwords reach only the tasks that have asked for them",
  async () => {
    const mistakes = [...failing, ...waiting, undefined];
    expect(KEPT + mistakes.length).toBe(secrets.length);
    const [owner, passwords] = await Promise.all([runOwner(), runLeases(), ...mistakes.map(runMistake)]);
    const forms = secrets.flatMap((secret) => [secret, secret.toUpperCase(), btoa(secret)]);
    const anySecret = new RegExp(forms.join("|").replaceAll("+", "\\+"), "g");
    expect(owner.read("main/secrets/all").match(anySecret)).toHaveLength(KEPT);
    const events = await streamedEvents();
    expect(events).toContain("[redacted]");
    const places: [string, string][] = [["event stream", events], ...(await apiAnswers()), ...filesAndProcesses()];
    expect(places.filter(([place]) => basename(place).startsWith("agent-"))).not.toEqual([]);
    expect(places.filter(([, text]) => text.match(anySecret)).map(([place]) => place)).toEqual([]);
    // The agent's lease files may contain passwords. Only its own user can read them, so they are left out.
    const unprotected = places.filter(([place]) => !place.includes("/data/client/vault/"));
    const hasPassword = ([, text]: [string, string]): boolean => passwords.some((password) => text.includes(password));
    expect(unprotected.filter(hasPassword).map(([place]) => place)).toEqual([]);
    const token = owner.read("main/secrets/vault_token");
    const shown = places.filter(([place]) => !place.includes("/data/client/"));
    expect(shown.filter(([, text]) => text.includes(token)).map(([place]) => place)).toEqual([]);
  },
);
