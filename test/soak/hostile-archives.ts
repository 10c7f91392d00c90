import { execFileSync } from "node:child_process";
import { crc32, deflateRawSync, gzipSync } from "node:zlib";
import type { Prng } from "#core/base";

/**
 * An entry of an archive. `type` is tar's type flag, from 0 to 6: file, hard link, symbolic link, character device,
 * block device, folder, and pipe.
 */
interface Entry {
  readonly type: "0" | "1" | "2" | "3" | "4" | "5" | "6";
  readonly name: string;
  readonly target?: string;
  readonly content?: Buffer;
  readonly mode?: number;
}

const file = (name: string, more: Partial<Entry> = {}): Entry => ({
  type: "0",
  name,
  content: Buffer.from("hostile"),
  ...more,
});
const link = (name: string, target: string): Entry => ({ type: "2", name, target });

/**
 * Each attack returns archive entries. `out` is a path from the destination to an outside folder that contains the file
 * `victim`. The existing links `planted` and `planted-file` point to that folder and that file.
 */
const attacks: readonly ((out: string) => readonly Entry[])[] = [
  (out) => [file(`${out}/victim`)],
  (out) => [file(`a/../${out}/new`)],
  (out) => [file(`${out}/new`.replaceAll("/", "\\"))],
  (out) => [{ type: "5", name: `${out}/folder` }],
  (out) => [link("door", out), file("door/victim")],
  (out) => [link("Door", out), file("door/victim")],
  (out) => [link("same", `${out}/victim`), file("same")],
  (out) => [{ type: "1", name: "hard", target: `${out}/victim` }],
  () => [link("here", "."), link("chain", "here/here/here/../../../outside"), file("chain/new")],
  () => [link("a/b/c/up", "../../.."), link("a/b/c/up/door", "../../../outside")],
  () => [link("a/b/c/deep", "../../../outside"), { type: "1", name: "shallow", target: "a/b/c/deep" }],
  () => [{ type: "1", name: "hard", target: "planted/victim" }],
  () => [{ type: "1", name: "hard", target: "planted-secret" }],
  () => [file("planted/victim")],
  () => [file("planted-file"), file("planted-secret")],
  () => [{ type: "5", name: "planted", mode: 0o777 }],
  () => [file("setuid", { mode: 0o6777 }), { type: "5", name: "open", mode: 0o3777 }],
  ...(["3", "4", "6"] as const).map((type) => () => [{ type, name: "special" }]),
  () => [file("bomb", { content: Buffer.alloc(4_000_000) })],
  () => Array.from({ length: 300 }, (_, at) => file(`tiny${at}`)),
  () => [file(`${"deep/".repeat(2000)}file`)],
  () => [file("x".repeat(5000))],
  (out) => [file(`nul\0/${out}/new`)],
  () => [link("loop", "loop"), file("loop/new")],
];

export const ATTACKS = attacks.length;

/** Builds an archive that begins with a harmless file named `first`. Some archives are then damaged at random. */
export function hostileArchive(
  number: number,
  outside: string,
  random: Prng,
): { format: string; bytes: Buffer; isDamaged: boolean } {
  const out = ["../../../outside", outside, `/proc/self/root${outside}`][random.below(3)] as string;
  const entries = [
    file("first"),
    ...[number % ATTACKS, random.below(ATTACKS)].flatMap((at) => attacks[at]?.(out) ?? []),
  ];
  const format = ["zip", "zip", "tar", "tar.gz", "tar.xz", "tar.bz2", "tar.zst"][random.below(7)] as string;
  const bytes = format === "zip" ? zipOf(entries) : Buffer.concat([...entries.flatMap(tarBlocks), Buffer.alloc(1024)]);
  const isDamaged = random.below(5) === 0;
  if (isDamaged) bytes[random.below(bytes.length)] = random.below(256);
  const packed = compressed(bytes, format);
  return { format, isDamaged, bytes: isDamaged ? packed.subarray(0, random.below(packed.length * 2)) : packed };
}

function compressed(input: Buffer, format: string): Buffer {
  const program = new Map([
    ["tar.xz", "xz"],
    ["tar.bz2", "bzip2"],
    ["tar.zst", "zstd"],
  ]).get(format);
  if (program) return execFileSync(program, ["-1", "-c"], { input });
  return format === "tar.gz" ? gzipSync(input) : input;
}

/** Encodes a tar entry by hand, because archivers refuse hostile names. Long names use the GNU extension. */
function tarBlocks({
  type,
  name,
  target = "",
  content = Buffer.alloc(0),
  mode = 0o644,
}: Omit<Entry, "type"> & { type: string }): Buffer[] {
  const header = Buffer.alloc(512);
  header.write(name, 0, 100);
  header.write(mode.toString(8).padStart(7, "0"), 100);
  header.write(content.length.toString(8).padStart(11, "0"), 124);
  header.write(`        ${type}${target.slice(0, 100)}`, 148);
  header.write("ustar  ", 257);
  header.write(
    header
      .reduce((sum, byte) => sum + byte, 0)
      .toString(8)
      .padStart(6, "0"),
    148,
  );
  const long = name.length > 100 ? tarBlocks({ type: "L", name: "long", content: Buffer.from(name) }) : [];
  return [...long, header, content, Buffer.alloc(-content.length & 511)];
}

function zipOf(entries: readonly Entry[]): Buffer {
  const [locals, directory]: [Buffer[], Buffer[]] = [[], []];
  let offset = 0;
  for (const { type, name, target, content = Buffer.from(target ?? ""), mode = 0o644 } of entries) {
    const [path, data] = [Buffer.from(type === "5" ? `${name}/` : name), deflateRawSync(content)];
    const common = Buffer.concat([
      numbers(2, 20, 0, 8, 0, 0),
      numbers(4, crc32(content), data.length, content.length),
      numbers(2, path.length, 0),
    ]);
    const attributes = numbers(2, 0, 0, 0, 0, mode | (target === undefined ? 0o100000 : 0o120000));
    directory.push(numbers(4, 0x02014b50), numbers(2, 0x0314), common, attributes, numbers(4, offset), path);
    locals.push(numbers(4, 0x04034b50), common, path, data);
    offset += 4 + common.length + path.length + data.length;
  }
  const list = Buffer.concat(directory);
  const end = [
    numbers(4, 0x06054b50, 0),
    numbers(2, entries.length, entries.length),
    numbers(4, list.length, offset),
    numbers(2, 0),
  ];
  return Buffer.concat([...locals, list, ...end]);
}

function numbers(width: number, ...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(width * values.length);
  for (const [at, value] of values.entries()) bytes.writeUIntLE(value, at * width, width);
  return bytes;
}
