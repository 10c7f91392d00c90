/** The devices of a node, such as GPUs: which ones it has, how a task gets them, and what they measure. */
export { type DeviceGroupStats, devicesOf, type DeviceSource, NodeDevices, type Reservation } from "./node-devices.ts";
