import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { unmountBelow } from "#client/csi";
import { hasGo, rootComponents, scriptJob } from "#test/support";

export const PASSWORD = "sesame-4711";
export const canRun = hasGo() && rootComponents("/usr/sbin/runc", "/usr/sbin/mkfs.ext4", "/dev/loop-control");

/** The storage behind the plugin in test/plugins/csi. */
export class Provider {
  readonly root: string;
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    this.root = join(folder, "provider");
    mkdirSync(this.root);
    writeFileSync(join(this.root, "password"), PASSWORD);
  }

  get args(): string[] {
    return ["-root", this.root, "-node", "${node.unique.name}"];
  }

  lines(file: "calls" | "violations"): string[] {
    const path = join(this.root, file);
    return existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
  }

  /** Creates or removes one of the files with which a test steers the plugin. */
  mark(name: string, isSet = true): void {
    if (isSet) writeFileSync(join(this.root, name), "");
    else rmSync(join(this.root, name));
  }

  get devices(): string[] {
    const lines = execFileSync("losetup", ["--list", "--noheadings", "--output", "NAME,BACK-FILE"], {
      encoding: "utf8",
    }).split("\n");
    return lines.filter((line) => line.includes(this.root)).map((line) => line.split(" ")[0] ?? "");
  }

  get mounts(): string[] {
    return readFileSync("/proc/self/mountinfo", "utf8")
      .split("\n")
      .filter((line) => line.includes(this.#folder) && line.includes("/csi/"));
  }

  /** Writes a volume file, and returns its name. */
  volumeFile(id: string, more = 'capacity_min = "8MiB"', password = PASSWORD): string {
    const text = `type = "csi"
      id = "${id}"
      plugin_id = "loop"
      capability {
        access_mode     = "single-node-writer"
        attachment_mode = "file-system"
      }
      mount_options { fs_type = "ext4" }
      secrets { password = "${password}" }
      topology_request {
        required {
          topology {
            segments { rack = "r1" }
          }
        }
      }
      ${more}\n`;
    writeFileSync(join(this.#folder, `${id}.hcl`), text);
    return `${id}.hcl`;
  }

  /** Makes the plugin forget its mounts, which a real one would look up in the kernel. */
  forgetMounts(): void {
    const path = join(this.root, "state.json");
    writeFileSync(path, readFileSync(path, "utf8").replace(/"(Staged|Published)":\{[^}]*\}/g, '"$1":{}'));
  }

  detachDevices(): void {
    for (const device of this.devices) execFileSync("losetup", ["--detach", device]);
  }

  /** Removes whatever a failed test has left. */
  async remove(): Promise<void> {
    const unmounted = await unmountBelow(this.#folder);
    this.detachDevices();
    if (unmounted.ok) rmSync(this.#folder, { recursive: true, force: true });
  }
}

export function pluginJob(type: string, task: object): object {
  const RestartPolicy = { Attempts: 5, Interval: 60e9, Delay: 1e8, Mode: "delay" };
  const own = { CSIPluginConfig: { ID: "loop", Type: type }, Resources: { CPU: 20, MemoryMB: 128 }, ...task };
  return scriptJob(`plugin-${type}`, "", { type: "system", group: { RestartPolicy }, task: own });
}

/** Returns a job that runs a script with the volume at /data. */
export function userJob(id: string, source: string, script: string, task: object = {}, mode = "file-system"): object {
  const data = {
    Name: "data",
    Type: "csi",
    Source: source,
    AccessMode: "single-node-writer",
    AttachmentMode: mode,
  };
  const group = { Volumes: { data }, Update: { MaxParallel: 0 } };
  return scriptJob(id, script, {
    group,
    task: { Driver: "exec", VolumeMounts: [{ Volume: "data", Destination: "/data" }], ...task },
  });
}
