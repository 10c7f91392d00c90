/** The qemu driver, which boots a virtual machine from a disk image. */
export { qemu } from "./driver.ts";
