import { ok, type Result } from "#core/base";
import { execTask, isolationPlugin } from "#core/drivers";
import { driverPlugin, type LaunchRequest, readTaskConfig } from "#client/driver/contract";
import { IsolatingDriver, type Program } from "#client/driver/isolation";

export const exec = driverPlugin("exec", isolationPlugin, (options, context) => new ExecDriver(options, context));

class ExecDriver extends IsolatingDriver {
  readonly name = "exec";
  protected readonly worksUnisolated = false;

  protected detect(): Promise<Result<Record<string, string>>> {
    return Promise.resolve(ok({}));
  }

  protected program(request: LaunchRequest): Result<Program> {
    return readTaskConfig(this.name, execTask, request.config);
  }
}
