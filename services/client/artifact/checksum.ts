import { createHash } from "node:crypto";
import { basename } from "node:path";
import { get } from "./http.ts";
import type { Order } from "./protocol.ts";
import { textOf } from "./streams.ts";

interface Checksum {
  update(chunk: Uint8Array): void;
  verify(): void;
}

const algorithmsByLength: ReadonlyMap<number, string> = new Map([
  [32, "md5"],
  [40, "sha1"],
  [64, "sha256"],
  [128, "sha512"],
]);
const LIST_BYTES_MAX = 1024 * 1024;

/** Reads the option `checksum`, which is `ALGORITHM:HEX`, or `file:URL` for a list of checksums. */
export async function expectedChecksum(order: Order, name: string): Promise<Checksum | undefined> {
  const option = order.source.options["checksum"]?.trim();
  if (option === undefined) return undefined;
  const written = option.startsWith("file:") ? await fromList(option.slice("file:".length), name, order) : option;
  const [, named, expected = ""] = /^(?:(\w+):)?([\da-f]+)$/.exec(written.toLowerCase()) ?? [];
  const algorithm = algorithmsByLength.get(expected.length);
  if (algorithm === undefined || (named ?? algorithm) !== algorithm)
    throw new Error("the checksum must be md5, sha1, sha256 or sha512, followed by a colon and all hexadecimal digits");
  const hash = createHash(algorithm);
  return {
    update: (chunk) => void hash.update(chunk),
    verify() {
      const found = hash.digest("hex");
      if (found !== expected)
        throw new Error(
          `the checksums do not match: the job expects ${algorithm}:${expected}, but the file has ${found}`,
        );
    },
  };
}

/** Finds a file in the output of a program such as sha256sum, in the style of GNU or BSD. */
async function fromList(address: string, name: string, order: Order): Promise<string> {
  const source = new URL(order.source.url);
  const url = new URL(address, source);
  if (!["http:", "https:"].includes(url.protocol)) throw new Error("a list of checksums must come by http or https");
  const answer = await get(url, url.origin === source.origin ? order.headers : {}, order);
  for (const line of (await textOf(answer, LIST_BYTES_MAX, "the list of checksums")).split("\n")) {
    const found = /^\w+ \((?<file>.*)\) = (?<sum>\w+)/.exec(line) ?? /^(?<sum>\w+)(?:\s+\*?(?<file>\S.*))?/.exec(line);
    const { sum, file = name } = found?.groups ?? {};
    if (sum !== undefined && basename(file.trim()) === name) return sum;
  }
  throw new Error(`the list of checksums does not contain "${name}"`);
}
