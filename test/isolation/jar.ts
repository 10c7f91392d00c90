import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

const SOURCE = `public class Counter {
  public static void main(String[] args) throws Exception {
    System.err.println(System.getProperty("greeting") + " from " + System.getProperty("user.name"));
    for (long line = 1; !new java.io.File("local/stop").exists(); line++) {
      System.out.println(String.format("%063d", line));
      Thread.sleep(50);
    }
    System.exit(Integer.parseInt(args[0]));
  }
}`;

/** Builds a program that prints numbered lines until the file `local/stop` exists. Returns the path of its jar. */
export async function buildJar(folder: string): Promise<string> {
  const run = (tool: string, ...args: string[]): Promise<unknown> => promisify(execFile)(tool, args, { cwd: folder });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "Counter.java"), SOURCE);
  await run("javac", "Counter.java");
  await run("jar", "cfe", "counter.jar", "Counter", "Counter.class");
  return join(folder, "counter.jar");
}

/** Returns the fields of a task that runs the jar and exits with code 7. The task must be able to see `jarPath`. */
export function jarTask(jarPath: string): { readonly Config: Record<string, unknown> } & Record<string, unknown> {
  const Config = { jar_path: jarPath, jvm_options: ["-Xmx32m", "-Dgreeting=hello"], args: ["7"] };
  return { Driver: "java", Config, Resources: { CPU: 200, MemoryMB: 128 } };
}
