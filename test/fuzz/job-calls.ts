import { constants, generateKeyPairSync, publicEncrypt } from "node:crypto";
import type { FileAccess } from "#core/hcl";

/**
 * Maps space-separated function names to arguments that are valid for them. `TEXT`, `NUMBER` and `LIST` stand for
 * random expressions, and a `NUMBER` is always between 2 and 9.
 */
const argumentsByFunctions = {
  "abs ceil floor": "-NUMBER / 4",
  "signum range": "NUMBER",
  "max min pow log": "NUMBER, NUMBER",
  bcrypt: "TEXT, 4",
  parseint: '"101", NUMBER',
  "upper lower title trimspace chomp reverse strrev strlen base64encode urlencode md5 sha1 sha256 sha512": "TEXT",
  "abspath basename dirname pathexpand fileexists": "TEXT",
  "trim trimprefix trimsuffix split": "TEXT, TEXT",
  substr: "TEXT, -1, NUMBER",
  indent: "NUMBER, TEXT",
  replace: 'TEXT, "a", TEXT',
  regex_replace: 'TEXT, "[a-z]+", "x"',
  join: "TEXT, LIST",
  format: '"%s-%03d", TEXT, NUMBER',
  formatlist: '"%q", LIST',
  "sort compact distinct length jsonencode yamlencode": "LIST",
  "chunklist element": "LIST, NUMBER",
  coalesce: 'null, TEXT, "last"',
  "coalescelist concat setintersection setunion setproduct": "LIST, LIST",
  contains: "LIST, TEXT",
  flatten: "[LIST, [LIST]]",
  index: "LIST, 0",
  "keys values": "{b=TEXT, a : NUMBER}",
  lookup: '{ a = TEXT }, "a", TEXT',
  merge: "[{ a = TEXT }, {b=NUMBER}]...",
  slice: "LIST, 0, 1",
  zipmap: '["a", "b"], [TEXT, NUMBER]',
  base64decode: "base64encode(TEXT)",
  csvdecode: '"a,b\\n1,${NUMBER}"',
  "jsondecode yamldecode": "jsonencode({ a = [NUMBER] })",
  formatdate: '"DD MMM YYYY", "2024-02-0${NUMBER}T10:00:00Z"',
  timeadd: '"2024-02-28T20:00:00Z", "${NUMBER}h"',
  "cidrhost cidrsubnets": '"127.0.0.0/8", NUMBER',
  cidrnetmask: '"127.0.0.0/1${NUMBER}"',
  cidrsubnet: '"127.0.0.0/8", 8, NUMBER',
  uuidv4: "",
  uuidv5: '"dns", TEXT',
  rsadecrypt: 'filebase64("message.bin"), file("key.pem")',
  try: "LIST[NUMBER], TEXT",
  can: "LIST[NUMBER]",
  convert: "LIST, set(string)",
  "file filebase64": '"note.txt"',
  fileset: '".", "*.txt"',
};

export const calls: readonly string[] = Object.entries(argumentsByFunctions).flatMap(([names, parameters]) =>
  names.split(" ").map((name) => `${name}(${parameters})`),
);

// The key is short because decryption would otherwise take most of the time of a run.
const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 512 });
const contents = new Map<string, Uint8Array>([
  ["note.txt", Buffer.from("two\nlines\n")],
  ["key.pem", Buffer.from(privateKey.export({ type: "pkcs1", format: "pem" }))],
  ["message.bin", publicEncrypt({ key: publicKey, padding: constants.RSA_PKCS1_PADDING }, Buffer.from("hello"))],
]);

/** The files that the calls read. */
export const files: FileAccess = {
  read: (path) => contents.get(path),
  exists: (path) => contents.has(path),
  list: () => [...contents.keys()],
  workingDirectory: "/jobs",
  homeDirectory: "/home/author",
};
