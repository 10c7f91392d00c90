import { expect, it, onTestFinished } from "vitest";
import { terraform, Workspace } from "./workspace.ts";

it.skipIf(!terraform)("examples/jobs fits the schema of its provider from the first plan to the destroy", async () => {
  const workspace = await Workspace.create();
  onTestFinished(() => workspace.remove());
  const example = await workspace.init("examples/jobs");
  const volumes = () => example.state().resources.filter(({ type }) => type.includes("volume"));
  expect(JSON.parse(await example.run("validate", "-json")).diagnostics).toEqual([]);

  await example.run("plan", "-out=plan");
  await example.run("apply", "plan");
  expect(await example.run("plan")).toContain("No changes.");
  expect(volumes()).toHaveLength(1);

  example.variables({
    existing_folder: { node_id: "node", path: "/srv/archive" },
    csi: { plugin_id: "disks", existing_disk_id: "disk" },
  });
  await example.run("apply", "-auto-approve");
  expect(volumes()).toHaveLength(4);

  await example.run("destroy", "-auto-approve");
  expect(example.state().resources).toEqual([]);

  example.edit("teams.tf", /memory_mb/, "memory_gb");
  await expect(example.run("validate")).rejects.toThrow('An argument named "memory_gb" is not expected here');
});
