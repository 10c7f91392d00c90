import type { containerPlugin, containerTask, SettingValues } from "#core/drivers";
import type { DriverContext, LaunchRequest } from "#client/driver/contract";

export type ContainerConfig = SettingValues<typeof containerTask>;

/** One of the two drivers, as the operator of this node has configured it. */
export interface Setup {
  readonly name: "docker" | "podman";
  readonly options: SettingValues<typeof containerPlugin>;
  readonly context: DriverContext;
}

/** A task that one of the drivers is about to start. */
export interface Launch extends Setup {
  readonly request: LaunchRequest;
  readonly config: ContainerConfig;
}
