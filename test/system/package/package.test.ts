import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { product } from "#core/base";
import { AgentProcess, checkout, killStrays, rootComponents, scriptJob, until } from "#test/support";

const PROGRAMS = ["dpkg-deb", "ssh-keygen", "systemd-analyze"].map((name) => `/usr/bin/${name}`);
const architecture = process.arch === "x64" ? "amd64" : process.arch;
const name = `drover_${product.version}_linux_${architecture}`;
const deb = `drover_${product.version}_${architecture}.deb`;

describe.skipIf(!rootComponents(...PROGRAMS))("the packages", () => {
  let folder: string;
  let tree: string;
  const shell = (script: string): string =>
    execFileSync("/bin/sh", ["-ec", script], { cwd: folder, encoding: "utf8", stdio: "pipe" }).trim();

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "drover-package-test-"));
    tree = join(folder, name);
    const build = `"${process.execPath}" "${checkout}/dist/cli/build/package/main.js" -arch ${architecture} -fast -out .`;
    shell(`XDG_CONFIG_HOME="$PWD" ${build}; tar -xzf ${name}.tar.gz`);
  }, 600_000);

  afterAll(() => {
    killStrays(folder);
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  });

  test("the commands of the documentation verify the files, and notice a change of the checksums", () => {
    const commands = /^ {4}ssh-keygen -Y verify.*\n.*/m.exec(readFileSync(join(checkout, "docs/install.md"), "utf8"));
    const verify = (): string => shell(commands?.[0] as string);
    expect(verify().match(/^.*(?=: OK$)/gm)).toEqual([`${name}.tar.gz`, deb, `${name}.cdx.json`]);
    appendFileSync(join(folder, "SHA256SUMS"), `${"0".repeat(64)}  other\n`);
    expect(verify).toThrow("incorrect signature");
  });

  test("the archive has no tests or development tools, and the bill of materials lists what it has", () => {
    expect(shell(`find ${name}/dist -name '*.test.*' -o -name test -o -name build`)).toBe("");
    const { components } = JSON.parse(shell(`cat ${name}.cdx.json`)) as { components: Record<string, string>[] };
    const listed = components.map((each) => `${each["name"]}@${each["version"]}`);
    const installed = shell(`find ${name} -regextype egrep -regex '.*/node_modules/(@[^/]+/)?[^/]+/package.json'`)
      .split("\n")
      .map((path) => JSON.parse(readFileSync(join(folder, path), "utf8")) as Record<string, string>)
      .map((each) => `${each["name"]}@${each["version"]}`);
    expect(listed).toEqual(
      expect.arrayContaining([...installed, `node@${shell(`${name}/node/bin/node -v`).slice(1)}`]),
    );
    expect(listed.filter((each) => /^(?:preact|typescript|vite|@koromix\/.*)@/.test(each))).toEqual([
      expect.stringContaining(`koffi-linux-${process.arch}`),
      expect.stringContaining("preact"),
    ]);
    expect(shell(`head -1 ${name}/node/LICENSE`)).toContain("Node.js is licensed");
  });

  test("the program needs no PATH, and knows the name of the link through which it is called", () => {
    symlinkSync(join(tree, "bin/drover"), join(folder, "nomad"));
    expect(shell("PATH=/nowhere ./nomad version")).toBe(`Nomad v${product.compatibleVersion}`);
  });

  test("without Node on the PATH, an agent serves the web UI and runs a task with a template and an artifact", async () => {
    const path = join(folder, "path");
    mkdirSync(path);
    shell(`ln -s /usr/bin/* path; rm -f path/node path/nodejs`);
    // The wrapper drops the Node with which the helper would start the program.
    const wrapper = ["/bin/sh", "-c", `exec env -i PATH=${path} TMPDIR=${folder} "$@"`];
    const agent = await AgentProcess.start(["-dev"], folder, undefined, "node", wrapper, join(tree, "bin/drover"));
    onTestFinished(async () => void (await agent.stop()));
    const script = /src="(\/ui\/assets\/[^"]+)"/.exec(await (await fetch(`${agent.address}/ui/`)).text())?.[1];
    expect((await fetch(agent.address + script)).status).toBe(200);

    const task = {
      Templates: [{ EmbeddedTmpl: "{{ add 40 2 }} ", DestPath: "local/sum" }],
      Artifacts: [{ GetterSource: `${agent.address}/v1/regions`, RelativeDest: "local" }],
    };
    await agent.call("/v1/jobs", scriptJob("packaged", "cat local/sum local/regions; exec sleep 600", { task }));
    const output = await until("the task has written", async () => {
      const [allocation] = await agent.call<{ ID: string }[]>("/v1/job/packaged/allocations");
      const answer = await fetch(`${agent.address}/v1/client/fs/cat/${allocation?.ID}?path=alloc/logs/main.stdout.0`);
      const text = await answer.text();
      return answer.ok && text.includes("]") && text;
    });
    expect(output.trim()).toBe('42 ["global"]');
    const supervisor = shell(`pgrep -P ${agent.pid} -f ^drover-supervisor`);
    expect(readlinkSync(`/proc/${supervisor}/exe`)).toBe(join(tree, "node/bin/node"));
    expect(shell(`cat /proc/${supervisor}/maps`)).toContain("koffi.node");
  });

  test("the Debian package can be installed, upgraded under a running program, and purged without losing data", () => {
    const script = join(import.meta.dirname, "lifecycle.sh");
    const { status, stdout, stderr } = spawnSync("unshare", ["--mount", "sh", "-ex", script, deb], {
      cwd: folder,
      encoding: "utf8",
    });
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toContain(`Drover v${product.version}`);
    expect(stdout).toContain("/var/lib/drover is not empty and was kept");
  });

  test("systemd rates the exposure of the server below 2 of 10", () => {
    const rating = shell(`systemd-analyze security --offline=true ${name}/systemd/drover-server.service`);
    expect(Number(/exposure level.*: ([\d.]+)/.exec(rating)?.[1])).toBeLessThan(2);
  });
});
