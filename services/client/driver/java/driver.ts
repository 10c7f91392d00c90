import { existsSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { isolationPlugin, javaTask } from "#core/drivers";
import { driverPlugin, type LaunchRequest, readTaskConfig } from "#client/driver/contract";
import { IsolatingDriver, type Program, ToolProbe } from "#client/driver/isolation";
import { findTool } from "#client/supervisor";

export const java = driverPlugin("java", isolationPlugin, (options, context) => new JavaDriver(options, context));

interface JavaRuntime {
  readonly command: string;
  /** The folder of the installation. It is undefined if `command` is only a script that starts Java. */
  readonly home: string | undefined;
}

class JavaDriver extends IsolatingDriver {
  readonly name = "java";
  protected readonly worksUnisolated = true;
  readonly #probe = new ToolProbe();

  /**
   * Detects the Java version. It is read from the installation's `release` file if possible, because starting a JVM
   * would delay the start of the agent.
   */
  protected async detect(): Promise<Result<Record<string, string>>> {
    const runtime = this.#findJava();
    if (!runtime.ok) return runtime;
    const { command, home } = runtime.value;
    const text = home ? ok(readFileSync(join(home, "release"), "utf8")) : await this.#probe.output(command, "-version");
    return text.ok ? ok({ version: /(?:^JAVA_VERSION=|version )"([^"]*)"/m.exec(text.value)?.[1] ?? "" }) : text;
  }

  protected program(request: LaunchRequest): Result<Program> {
    const config = readTaskConfig(this.name, javaTask, request.config);
    if (!config.ok) return config;
    const { jar_path: jar, class: mainClass, class_path: classPath, jvm_options: options, args } = config.value;
    if (jar === "" && mainClass === "") return err("invalid", "jar_path or class must be specified");
    const runtime = this.#findJava();
    if (!runtime.ok) return runtime;
    const { command, home } = runtime.value;
    const target = [classPath ? ["-cp", classPath] : [], jar ? ["-jar", jar] : [], mainClass || []].flat();
    return ok({ ...config.value, command, args: [...options, ...target, ...args], readable: [home ?? command] });
  }

  #findJava(): Result<JavaRuntime> {
    const found = findTool("java", this.context.hostEnv["PATH"]);
    if (found === undefined)
      return err("not_found", "java is not on the agent's PATH; install a Java runtime, such as default-jre-headless");
    const command = realpathSync(found);
    // Java 8 keeps its program one level deeper, in jre/bin.
    const homes = [join(command, "../.."), join(command, "../../..")];
    return ok({ command, home: homes.find((home) => existsSync(join(home, "release"))) });
  }
}
