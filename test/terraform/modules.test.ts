import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { flawsByCloud } from "./flaws.ts";
import { sources, terraform, Workspace } from "./workspace.ts";

const clouds = [...flawsByCloud.keys()];

describe.skipIf(!terraform)("deploy/terraform", () => {
  let workspace: Workspace;

  beforeAll(async () => {
    workspace = await Workspace.create();
  });
  afterAll(() => workspace.remove());

  it("is formatted", async () => {
    const format = () => workspace.root(".").run("fmt", "-check", "-diff", "-recursive");
    await format();
    workspace.root("modules/trust").edit("main.tf", / = /, "=");
    await expect(format()).rejects.toThrow("modules/trust/main.tf");
  });

  it.each(clouds)("has a valid module for %s, in which a wrong argument fails", async (cloud) => {
    const module = await workspace.init(`modules/${cloud}`);
    expect(JSON.parse(await module.run("validate", "-json")).diagnostics).toEqual([]);
    module.edit("main.tf", /^resource "\w+" "machine" \{/m, '$&\n  colour = "red"');
    await expect(module.run("validate")).rejects.toThrow('An argument named "colour" is not expected here');
  });
});

describe("the modules for regions", () => {
  const inputs = declared("variable", readFileSync(join(sources, "modules/region/variables.tf"), "utf8"));
  const outputs = declared("output", textOf("aws"));

  it("are all tested, each through its example", () => {
    const modules = readdirSync(join(sources, "modules"));
    expect(modules.filter((name) => textOf(name).includes('source = "../region"'))).toEqual(clouds);
    expect(readdirSync(join(sources, "examples"))).toEqual(expect.arrayContaining(clouds));
  });

  it.each([...clouds, "local"])("have the same inputs and outputs: %s", (name) => {
    expect(inputs).toContain("client_pools");
    expect(outputs).toContain("api");
    expect(declared("variable", textOf(name))).toEqual(expect.arrayContaining(inputs));
    expect(declared("output", textOf(name))).toEqual(outputs);
  });

  it.each(clouds)("pass each common input on to modules/region: %s", (cloud) => {
    const passed = [...textOf(cloud).matchAll(/^ {2}(\w+) += var\.\1$/gm)].map((match) => match[1]);
    expect(passed).toEqual(expect.arrayContaining(inputs));
  });
});

function textOf(module: string): string {
  const folder = join(sources, "modules", module);
  const files = readdirSync(folder).filter((name) => name.endsWith(".tf"));
  return files.map((name) => readFileSync(join(folder, name), "utf8")).join("\n");
}

function declared(kind: "variable" | "output", text: string): string[] {
  return [...text.matchAll(new RegExp(`^${kind} "(\\w+)"`, "gm"))].map((match) => match[1] as string).sort();
}
