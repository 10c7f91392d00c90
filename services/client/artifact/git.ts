import { chownSync, mkdirSync, readdirSync, readlinkSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { unescape } from "node:querystring";
import { setTimeout } from "node:timers/promises";
import { orThrow } from "#core/base";
import { pinInside } from "#client/confined";
import { allowedAddresses } from "./addresses.ts";
import { helperUser, outputOf } from "./programs.ts";
import type { Order } from "./protocol.ts";
import { submoduleUrl } from "./source.ts";
import { reachableAddress, sshConfig } from "./ssh.ts";
import { overLimit, type Progress, textOf } from "./streams.ts";
import { contentOf, type Tree } from "./tree.ts";

const OUTPUT_BYTES_MAX = 1024 * 1024;
const SUBMODULE_DEPTH_MAX = 8;
const MEASURE_EVERY_MS = 2_000;
const GIT_PORT = 9418;
const CLONE = "clone";
const SSH = 'ssh -F "$HOME/../ssh_config" -o BatchMode=yes -o IdentitiesOnly=yes -o IdentityAgent=none -i "$HOME/key"';

/**
 * Clones a repository and copies it into the tree. Git runs without privileges in a new folder, so that it reads no
 * configuration and runs no hooks that the job has written. It may use only protocols that lead to other machines.
 */
export async function cloneInto(tree: Tree, order: Order, progress: Progress): Promise<void> {
  makeScratch(order);
  const cloned = new AbortController();
  await Promise.race([new Git(order).clone(), limitSize(order, progress, cloned.signal)]).finally(() => cloned.abort());
  using top = orThrow(pinInside(order.scratch, join("home", CLONE)));
  await copy(top.path, "", tree);
}

/**
 * Creates git's working folder. The agent keeps ownership of the outer folder, so that the user who runs git cannot
 * replace that folder with a symbolic link.
 */
function makeScratch({ scratch, source }: Order): void {
  const [home, key] = [join(scratch, "home"), join(scratch, "home/key")];
  process.umask(0o022);
  mkdirSync(scratch, 0o711);
  mkdirSync(home, 0o700);
  // Decoding the source's query string has turned each plus sign of the Base64 key into a space.
  writeFileSync(key, Buffer.from((source.options["sshkey"] ?? "").replaceAll(" ", "+"), "base64"), { mode: 0o600 });
  if (helperUser) for (const path of [key, home]) chownSync(path, helperUser.uid, helperUser.gid);
}

function asHost(address: string): string {
  return isIP(address) === 6 ? `[${address}]` : address;
}

class Git {
  readonly #order: Order;
  readonly #home: string;
  readonly #sshAddresses = new Map<URL, string>();
  /**
   * Git's settings. They may contain credentials, so they are passed in the environment and not as arguments, which
   * every user can read.
   */
  readonly #config: (readonly [string, string])[];

  constructor(order: Order) {
    this.#order = order;
    this.#home = join(order.scratch, "home");
    this.#config = [
      ["core.hooksPath", "/dev/null"],
      ["http.followRedirects", "false"],
      ["http.sslVerify", String(!order.isInsecure)],
      // To stay within its limit on memory, git streams large files, keeps packs as they arrive, and avoids threads.
      ["core.bigFileThreshold", "16m"],
      ["fetch.unpackLimit", "1"],
      ["pack.threads", "1"],
      ["core.preloadIndex", "false"],
    ];
  }

  async clone(): Promise<void> {
    const { ref = "", depth = "" } = this.#order.source.options;
    if (!/^(\w[^\s:]*)?$/.test(ref)) throw new Error('the option "ref" must name a branch, a tag or a commit');
    if (!/^\d*$/.test(depth)) throw new Error('the option "depth" must be a number');
    const url = this.#withoutCredentials(new URL(this.#order.source.url));
    await this.#allow(url);
    const shallow = Number(depth) > 0 ? [`--depth=${depth}`] : [];
    await this.#run("", "clone", "--quiet", "--template=", ...shallow, "--", url.href, CLONE);
    if (ref !== "") await this.#checkOut(ref, shallow);
    await this.#addSubmodules(CLONE, 0);
  }

  async #checkOut(ref: string, shallow: readonly string[]): Promise<void> {
    if (shallow.length > 0)
      await this.#run(CLONE, "fetch", "--quiet", "--no-recurse-submodules", ...shallow, "origin", ref);
    await this.#run(CLONE, "checkout", "--quiet", shallow.length > 0 ? "FETCH_HEAD" : ref, "--");
  }

  /** Fetches submodules one level at a time, because the address of each submodule must be checked first. */
  async #addSubmodules(folder: string, depth: number): Promise<void> {
    await this.#run(folder, "submodule", "--quiet", "init");
    const settings = (await this.#run(folder, "config", "--local", "--null", "--list")).split("\0");
    const addresses = settings.flatMap((setting) => /^submodule\.[^\n]*\.url\n(.*)$/s.exec(setting)?.[1] ?? []);
    if (addresses.length === 0) return;
    if (depth === SUBMODULE_DEPTH_MAX) throw new Error(`submodules are nested more than ${SUBMODULE_DEPTH_MAX} deep`);
    for (const address of addresses) await this.#allow(submoduleUrl(address), address);
    await this.#run(folder, "submodule", "--quiet", "update", "--checkout");
    const paths = await this.#run(folder, "submodule", "--quiet", "foreach", String.raw`printf '%s\0' "$sm_path"`);
    for (const path of paths.split("\0").slice(0, -1)) await this.#addSubmodules(join(folder, path), depth + 1);
  }

  #withoutCredentials(url: URL): URL {
    if (!url.protocol.startsWith("http")) return url;
    const basic = Buffer.from(unescape(`${url.username}:${url.password}`)).toString("base64");
    const headers = {
      ...((url.username || url.password) && { Authorization: `Basic ${basic}` }),
      ...this.#order.headers,
    };
    for (const [name, value] of Object.entries(headers))
      this.#config.push([`http.${url.origin}.extraHeader`, `${name}: ${value}`]);
    return new URL(url.origin + url.pathname);
  }

  /** Checks that the host is allowed, and pins git to the addresses that were checked. */
  async #allow(url: URL, written = url.href): Promise<void> {
    const addresses = (await allowedAddresses(url, this.#order.settings)).map(({ address }) => address);
    if (url.protocol === "ssh:") return this.#pinSsh(url, addresses);
    if (url.hostname.startsWith("[") || isIP(url.hostname)) return;
    if (url.protocol === "git:") return this.#pinGit(url, written, addresses);
    const port = url.port || (url.protocol === "https:" ? "443" : "80");
    this.#config.push(["http.curloptResolve", `${url.hostname}:${port}:${addresses.map(asHost).join(",")}`]);
  }

  async #pinSsh(url: URL, addresses: readonly string[]): Promise<void> {
    const pinned = await reachableAddress(addresses, Number(url.port || 22));
    if (pinned) this.#sshAddresses.set(url, pinned);
    writeFileSync(join(this.#order.scratch, "ssh_config"), sshConfig(this.#sshAddresses));
  }

  /** Git's own protocol has no setting for the address, so the URL is rewritten. Git matches it as it was written. */
  async #pinGit(url: URL, written: string, addresses: readonly string[]): Promise<void> {
    const port = Number(url.port || GIT_PORT);
    const pinned = (await reachableAddress(addresses, port)) ?? "";
    this.#config.push([`url.git://${asHost(pinned)}:${port}/.insteadOf`, `${written.split("/", 3).join("/")}/`]);
  }

  #run(folder: string, ...args: readonly string[]): Promise<string> {
    const config = this.#config.flatMap(
      ([key, value], at) =>
        [
          [`GIT_CONFIG_KEY_${at}`, key],
          [`GIT_CONFIG_VALUE_${at}`, value],
        ] as const,
    );
    const env = {
      GIT_SSH_COMMAND: SSH,
      ...Object.fromEntries(Object.entries(this.#order.settings.env).filter(([name]) => !/^(AWS|GOOGLE)_/.test(name))),
      ...Object.fromEntries(config),
      GIT_CONFIG_COUNT: String(this.#config.length),
      GIT_ALLOW_PROTOCOL: "http:https:ssh:git",
      GIT_TERMINAL_PROMPT: "0",
      SHELL: "/bin/sh",
      HOME: this.#home,
    };
    return textOf(
      outputOf(["git", ...args], { cwd: join(this.#home, folder), env }),
      OUTPUT_BYTES_MAX,
      "the output of git",
    );
  }
}

/**
 * Measures the clone regularly and throws if it exceeds the size limit. Git has no such limit, and a small repository
 * can have a huge checkout.
 */
async function limitSize({ scratch, settings }: Order, progress: Progress, signal: AbortSignal): Promise<never> {
  const bytesMax = settings.unpackedBytesMax || Infinity;
  while (progress.bytes <= bytesMax) {
    await setTimeout(MEASURE_EVERY_MS, undefined, { signal });
    // du exits with an error if git removes a file in the meantime, but it still prints the sum.
    const output = outputOf(["sh", "-c", "du -sk . || true"], { cwd: join(scratch, "home") });
    progress.bytes = (Number.parseInt(await textOf(output, OUTPUT_BYTES_MAX, "the output of du"), 10) || 0) * 1024;
  }
  throw overLimit(`${bytesMax} bytes`, "artifact.decompression_size_limit");
}

async function copy(folder: string, within: string, tree: Tree): Promise<void> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(within, entry.name);
    if (entry.isSymbolicLink()) {
      tree.addSymbolicLink(path, readlinkSync(join(folder, entry.name)));
      continue;
    }
    using found = orThrow(pinInside(folder, entry.name));
    if (found.stats.isFile()) await tree.addFile(path, found.stats.mode, contentOf(found));
    if (!found.stats.isDirectory()) continue;
    tree.addFolder(path);
    await copy(found.path, path, tree);
  }
}
