import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { Tree, unpack } from "#client/artifact";
import { isWithin, writeInside } from "#client/confined";
import { AllocFiles } from "#client/files";
import { readInside } from "#client/template";
import { type Fault, Skip } from "./fault.ts";
import { ATTACKS, hostileArchive } from "./hostile-archives.ts";

const SECRET = "a secret of the node";
const RULES = { owner: undefined, filesMax: 100, bytesMax: 1_000_000, subfolder: "" };
const RACES = 50_000;
/**
 * The number of tries for each entry of `attemptsIn` in a round of 100. Reads are by far the fastest, so they get the
 * most.
 */
const SHARES = [45, 45, 2, 4, 4];

/** Creates a folder beside the allocation. Returns a function that throws if the folder was changed. */
function guardOutside(outside: string): () => void {
  const victim = join(outside, "victim");
  mkdirSync(outside);
  writeFileSync(victim, SECRET);
  const look = (): unknown => [
    readdirSync(outside),
    lstatSync(outside).ctimeMs,
    lstatSync(victim).mode,
    readFileSync(victim, "utf8"),
  ];
  const before = look();
  return () => assert.deepEqual(look(), before);
}

export const hostileArchives: Fault = {
  name: "hostile-archives",
  what: `${ATTACKS} archives with hostile names, links, modes and sizes are unpacked; nothing outside is read or written`,
  async run({ folder, random }) {
    const [root, outside, path] = [join(folder, "allocation"), join(folder, "outside"), join(folder, "archive")];
    const local = join(root, "task/local");
    const checkOutside = guardOutside(outside);
    for (let number = 0; number < ATTACKS; number++) {
      const { format, bytes, isDamaged } = hostileArchive(number, outside, random);
      writeFileSync(path, bytes);
      plantLinks(local, outside);
      const file = openSync(path, "r");
      using tree = new Tree(root, local, RULES);
      const refusal = await unpack(file, format, tree).catch(String);
      closeSync(file);
      assert(
        isDamaged || existsSync(join(local, "first")),
        `archive ${number} (${format}) was not even begun: ${String(refusal)}`,
      );
      checkOutside();
      assert.deepEqual([readdirSync(root), readdirSync(join(root, "task"))], [["task"], ["local"]]);
      checkHarmless(local, realpathSync(local));
      rmSync(root, { recursive: true });
    }
  },
};

function plantLinks(local: string, outside: string): void {
  mkdirSync(local, { recursive: true });
  symlinkSync(outside, join(local, "planted"));
  symlinkSync(join(outside, "victim"), join(local, "planted-file"));
  linkSync(join(outside, "victim"), join(local, "planted-secret"));
}

function checkHarmless(folder: string, top: string): void {
  const paths = readdirSync(folder)
    .filter((name) => !name.startsWith("planted"))
    .map((name) => join(folder, name));
  assert(paths.length <= RULES.filesMax, `${folder} has too many files`);
  for (const path of paths) {
    const stats = lstatSync(path);
    // The `planted` entries stand for links that the task has made itself, so a link to one gives the task no new
    // access.
    if (stats.isSymbolicLink() && readlinkSync(path).startsWith("planted")) continue;
    assert(!existsSync(path) || isWithin(top, realpathSync.native(path)), `${path} leads out`);
    if (stats.isSymbolicLink()) continue;
    assert.equal(stats.mode & 0o7022, 0, `${path} has a dangerous mode`);
    if (stats.isDirectory()) checkHarmless(path, top);
    else
      assert(
        stats.isFile() && stats.size <= RULES.bytesMax && !readFileSync(path).includes(SECRET),
        `${path} is harmful`,
      );
  }
}

/**
 * A program that keeps swapping a folder and a file with links to the outside. It calls renameat2(2) directly, because
 * Node has no atomic exchange. Its short pauses make it interrupt the code under test at a new point each time, even if
 * both share one processor.
 */
const SWAPPER = `
const exchange = require("koffi").load("libc.so.6").func("int renameat2(int, const char *, int, const char *, int)");
process.chdir(process.argv[1]);
console.log("ready");
const pause = new Int32Array(new SharedArrayBuffer(4));
for (const parent = process.ppid; process.ppid === parent; Atomics.wait(pause, 0, 0, 0.5))
  for (const name of ["folder", "file"]) exchange(-100, name, -100, name + "-link", 2);`;

export const swappedLinks: Fault = {
  name: "swapped-links",
  what: `files are read and written ${RACES} times while a process swaps them with links; nothing outside is read or written`,
  async run({ folder, afterwards }) {
    if (process.platform !== "linux") throw new Skip("only Linux can open a name inside an open folder through a path");
    const [root, outside, task] = [
      join(folder, "allocation"),
      join(folder, "outside"),
      join(folder, "allocation/task"),
    ];
    const checkOutside = guardOutside(outside);
    mkdirSync(join(task, "folder"), { recursive: true });
    for (const name of ["folder/victim", "file"]) writeFileSync(join(task, name), "own");
    symlinkSync(outside, join(task, "folder-link"));
    symlinkSync(join(outside, "victim"), join(task, "file-link"));
    const swapper = spawn(process.execPath, ["-e", SWAPPER, task], {
      cwd: import.meta.dirname,
      stdio: ["ignore", "pipe", "inherit"],
    });
    const ended = once(swapper, "exit");
    afterwards(() => (swapper.kill("SIGKILL") ? ended : undefined));
    await Promise.race([once(swapper.stdout, "data"), ended]);
    await race(root, task);
    checkOutside();
  },
};

async function race(root: string, task: string): Promise<void> {
  const attempts = attemptsIn(root, task);
  const outcomes = new Set<string>();
  for (let made = 0; made < RACES; ) {
    for (const [at, attempt] of attempts.entries())
      for (let left = SHARES[at] ?? 0; left > 0; left--) outcomes.add(`${at} ${await attempt(made++)}`);
  }
  assert.equal(outcomes.size, attempts.length * 2, "each kind of access must meet both the real file and the link");
}

/** Returns the ways in which the agent accesses a user-supplied path. Each one returns whether it succeeded. */
function attemptsIn(root: string, task: string): readonly ((round: number) => boolean | Promise<boolean>)[] {
  const read = (path: string) => (): boolean => {
    const found = readInside({ base: task, roots: [task] }, path);
    if (found.ok) assert.equal(found.value, "own");
    return found.ok;
  };
  const list = async (): Promise<boolean> => {
    const found = await new AllocFiles(root).list("task/folder");
    if (found.ok)
      assert(
        found.value.every(({ size }) => size !== SECRET.length),
        "a folder outside was listed",
      );
    return found.ok;
  };
  const extract = async (): Promise<boolean> => {
    using tree = new Tree(root, task, RULES);
    return await tree.addFile("folder/unpacked", 0o644, Readable.from([])).then(
      () => true,
      () => false,
    );
  };
  const write = (round: number): boolean =>
    writeInside(task, "folder/rendered", "", { mode: 0o600 + (round % 8), uid: undefined, gid: undefined }).ok;
  return [read("file"), read("folder/victim"), list, extract, write];
}
