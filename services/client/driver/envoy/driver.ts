import { existsSync, realpathSync } from "node:fs";
import { err, ok, type Result } from "#core/base";
import { envoyPlugin, envoyTask, type SettingValues } from "#core/drivers";
import { checkEnvoyVersion } from "#core/mesh";
import { ENVOY_DRIVER } from "#core/model";
import {
  driverPlugin,
  type ExecRequest,
  type ExecSession,
  type LaunchRequest,
  readTaskConfig,
} from "#client/driver/contract";
import { IsolatingDriver, type Program, ToolProbe } from "#client/driver/isolation";
import { findTool } from "#client/supervisor";

export const envoy = driverPlugin(ENVOY_DRIVER, envoyPlugin, (options, context) => new EnvoyDriver(options, context));

class EnvoyDriver extends IsolatingDriver<SettingValues<typeof envoyPlugin>> {
  readonly name = ENVOY_DRIVER;
  protected readonly worksUnisolated = true;
  readonly #probe = new ToolProbe();
  #detections = 0;

  /**
   * Finds Envoy and checks its version. The first call skips the version check, because running `envoy --version` would
   * delay the agent's start. The second call follows a few seconds later.
   */
  protected async detect(): Promise<Result<Record<string, string>>> {
    const [binary, isFirst] = [this.#findEnvoy(), this.#detections++ === 0];
    if (!binary.ok) return binary;
    if (isFirst) return ok({});
    const output = await this.#probe.output(binary.value, "--version");
    const version = output.ok ? checkEnvoyVersion(binary.value, output.value) : output;
    return version.ok ? ok({ version: version.value }) : version;
  }

  protected program(request: LaunchRequest): Result<Program> {
    const config = readTaskConfig(this.name, envoyTask, request.config);
    if (!config.ok) return config;
    const binary = this.#findEnvoy();
    return binary.ok ? ok({ ...config.value, command: binary.value, readable: [binary.value] }) : binary;
  }

  /**
   * Runs a command in the task, but only if the task is isolated. A job that asked for a container may get this driver
   * instead, and that substitution must not give it a shell on the node.
   */
  override exec(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    if (this.runOf(runId)?.bundle !== undefined) return super.exec(runId, request, signal);
    return Promise.resolve(err("denied", "this Envoy runs without isolation, so no commands can run in its task"));
  }

  #findEnvoy(): Result<string> {
    const { binary } = this.options;
    const found = binary || findTool("envoy", this.context.hostEnv["PATH"]);
    if (found !== undefined && existsSync(found)) return ok(realpathSync(found));
    const problem = binary ? `${binary} does not exist` : "envoy is not on the agent's PATH";
    return err("not_found", `${problem}; install Envoy, or set binary in the agent's plugin "envoy"`);
  }
}
