/** The drivers docker and podman, which run containers through the Docker API. */
export { docker, endContainers, podman } from "./driver.ts";
