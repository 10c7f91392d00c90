import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { err, ok, type Result } from "#core/base";
import { DOCKER_HUB, registryOf } from "./reference.ts";
import type { ContainerConfig, Setup } from "./setup.ts";

const HELPER_MS = 30_000;

/** The credentials for a registry. The members are spelled as in the Docker API. */
export interface Credentials {
  readonly username?: string;
  readonly password?: string;
  readonly identitytoken?: string;
  readonly serveraddress: string;
}

/** The file that `docker login` writes. */
interface LoginFile {
  readonly auths?: Readonly<Record<string, { readonly auth?: string; readonly identitytoken?: string }>>;
  readonly credHelpers?: Readonly<Record<string, string>>;
  readonly credsStore?: string;
}

/**
 * Finds the credentials for a registry in the task, the node's login file or its credential helper, in this order. The
 * node's credentials are looked up by the registry of the image alone, so a job cannot have them sent to another
 * registry.
 */
export async function findCredentials(
  registry: string,
  ofNode: Setup["options"]["auth"],
  ofTask?: ContainerConfig["auth"],
): Promise<Result<Credentials | undefined>> {
  const serveraddress = registry === DOCKER_HUB ? "https://index.docker.io/v1/" : registry;
  if (ofTask?.username) return ok({ username: ofTask.username, password: ofTask.password, serveraddress });
  try {
    const file = ofNode.config === "" ? {} : (JSON.parse(await readFile(ofNode.config, "utf8")) as LoginFile);
    const { auth, identitytoken } = entryFor(registry, file.auths) ?? {};
    if (identitytoken) return ok({ identitytoken, serveraddress });
    if (auth) return ok({ ...splitLogin(auth), serveraddress });
    const helper = entryFor(registry, file.credHelpers) ?? file.credsStore ?? ofNode.helper;
    return ok(helper === "" ? undefined : await askHelper(helper, serveraddress));
  } catch (cause) {
    // The message of a syntax error is left out, because it quotes the JSON, which contains secrets.
    const reason = cause instanceof SyntaxError ? "they are not valid JSON" : (cause as Error).message;
    return err(
      "io",
      `failed to read the node's credentials for ${registry}: ${reason}; auth_soft_fail = true pulls without them`,
    );
  }
}

function entryFor<T>(registry: string, entries: Readonly<Record<string, T>> = {}): T | undefined {
  return Object.entries(entries).find(([address]) => registryOf(address) === registry)?.[1];
}

function splitLogin(encoded: string): { username: string; password: string } {
  const [username = "", ...rest] = Buffer.from(encoded, "base64").toString().split(":");
  return { username, password: rest.join(":") };
}

/** Runs a credential helper. See https://github.com/docker/docker-credential-helpers for the protocol. */
async function askHelper(helper: string, serveraddress: string): Promise<Credentials | undefined> {
  const program = `docker-credential-${helper}`;
  const answer = await new Promise<string | undefined>((resolve, reject) => {
    const child = execFile(program, ["get"], { timeout: HELPER_MS }, (error, output) => {
      if (error === null) resolve(output);
      else if (output.includes("credentials not found")) resolve(undefined);
      else reject(new Error(`${program} failed (${error.code ?? error.signal})`));
    });
    child.stdin?.on("error", () => undefined).end(serveraddress);
  });
  if (answer === undefined) return undefined;
  const { Username: username, Secret: secret } = JSON.parse(answer) as { Username: string; Secret: string };
  return username === "<token>"
    ? { identitytoken: secret, serveraddress }
    : { username, password: secret, serveraddress };
}
