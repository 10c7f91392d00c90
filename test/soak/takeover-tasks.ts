/** Each driver runs a task that prints numbered lines until a file in a volume tells it to exit with `EXIT_CODE`. */
import { execFileSync } from "node:child_process";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BUSYBOX_IMAGE, scriptJob } from "#test/support";

export const DRIVERS = ["raw_exec", "exec", "java", "qemu", "docker", "podman"] as const;
export const EXIT_CODE = 43;
export const VOLUME = "control";

/** A job whose only task prints numbered lines. */
export interface Counter {
  /** The id of the job. */
  readonly id: string;
  readonly driver: (typeof DRIVERS)[number];
  readonly type: "service" | "batch";
  readonly isBridged: boolean;
}

const SCRIPT = `line=0; while [ ! -s "$0" ]; do line=$((line + 1)); printf '%063d\\n' $line; sleep 0.1; done; exit ${EXIT_CODE}`;

const JAVA = `public class Counter {
  public static void main(String[] args) throws Exception {
    for (int line = 1; new java.io.File(args[0]).length() == 0; line++) {
      System.out.print(String.format("%063d\\n", line));
      Thread.sleep(100);
    }
    System.exit(${EXIT_CODE});
  }
}`;

/** The machine code of a boot sector. It needs no operating system, so the virtual machine starts within a second. */
const BOOT_CODE = [
  "31c0 8ed8 8ec0 fb fc", // Clear the segment registers, and allow interrupts.
  "bb3e7d fe07 803f3a 7506 c60730 4b ebf3", // Add one to the decimal number at offset 256.
  "be007d b94000 bae900 f36e", // Write its line to the debug console.
  "f4 f4", // Wait for two ticks of the timer.
  "b80102 b90200 ba8000 bb007e cd13", // Read the second sector of the disk.
  "a0007e 84c0 74ce", // Begin again if its first byte is zero.
  "e6f4", // Let QEMU exit with twice that byte plus one.
];
const MACHINE_ARGUMENTS = "-nodefaults -debugcon stdio -device isa-debug-exit,iobase=0xf4".split(" ");

function diskImage(exitCode: number): Buffer {
  const image = Buffer.alloc(512 * 1024);
  image.write(BOOT_CODE.join("").replaceAll(" ", ""), "hex");
  image.write(`${"0".repeat(63)}\n`, 256);
  image.set([0x55, 0xaa, exitCode >> 1], 510);
  return image;
}

export function compileCounter(volumePath: string): void {
  writeFileSync(join(volumePath, "Counter.java"), JAVA);
  execFileSync("javac", ["Counter.java"], { cwd: volumePath });
}

/** Returns the name of a task's control file. The name is on the task's command line, so it identifies the process. */
export function controlFile({ id }: Counter): string {
  return `${id}.control`;
}

export function tellToExit(counter: Counter, volumePath: string): void {
  writeFileSync(join(volumePath, controlFile(counter)), counter.driver === "qemu" ? diskImage(EXIT_CODE) : "exit", {
    flag: "r+",
  });
}

/** Writes the control file of a task, and returns its job. */
export function prepareJob(counter: Counter, volumePath: string): object {
  const { id, driver, type, isBridged } = counter;
  const path = join(volumePath, controlFile(counter));
  writeFileSync(path, driver === "qemu" ? diskImage(0) : "");
  chmodSync(path, 0o666);
  const group = {
    Volumes: { control: { Name: "control", Type: "host", Source: VOLUME } },
    Networks: isBridged ? [{ Mode: "bridge", DynamicPorts: [{ Label: "http", To: 8080 }] }] : [],
    EphemeralDisk: { SizeMB: 300 },
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
  };
  const task = {
    Driver: driver,
    Config: configOf(driver, driver === "raw_exec" ? path : `/control/${controlFile(counter)}`),
    VolumeMounts:
      driver === "raw_exec" ? [] : [{ Volume: "control", Destination: "/control", ReadOnly: driver !== "qemu" }],
    Resources: { CPU: 1000, MemoryMB: 192 },
    LogConfig: { MaxFiles: 100, MaxFileSizeMB: 1 },
  };
  return scriptJob(id, "", { type, group, task });
}

function configOf(driver: Counter["driver"], file: string): object {
  if (driver === "java")
    return { class: "Counter", class_path: "/control", jvm_options: ["-Xint", "-Xmx16m"], args: [file] };
  if (driver === "qemu") return { image_path: file, accelerator: "tcg", args: MACHINE_ARGUMENTS };
  const shell = { command: "/bin/sh", args: ["-c", SCRIPT, file] };
  return driver === "docker" || driver === "podman" ? { ...shell, image: BUSYBOX_IMAGE } : shell;
}
