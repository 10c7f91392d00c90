/** The exec driver, which runs a command in isolation, without an image. */
export { exec } from "./driver.ts";
