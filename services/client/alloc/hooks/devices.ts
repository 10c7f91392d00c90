import { messageWithHint, ok } from "#core/base";
import { devicesOf } from "#client/device";
import type { TaskHook } from "./contract.ts";

/**
 * Prepares the devices that the scheduler has given to a task. This is not repeated when the task restarts, because
 * preparing a device may reset it.
 */
export const reserveDevices: TaskHook = {
  name: "reserve-devices",
  repeats: "after-reboot",
  isNeeded: ({ allocation, task }) => devicesOf(allocation, task.name).length > 0,
  async run({ allocation, task, environment, driver, signal }) {
    const reserved = await environment.devices.reserve(devicesOf(allocation, task.name), signal);
    if (!reserved.ok) return { ok: false, failure: { message: messageWithHint(reserved.failure), recoverable: true } };
    const { env, mounts, devices } = reserved.value;
    return ok({ env, deviceEnv: env, devices, mounts: driver.capabilities.canMount ? mounts : [] });
  },
};
