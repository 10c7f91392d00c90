/** Runs the real Terraform on the modules in deploy/terraform, for tests and soak runs. */
export { Workspace } from "./workspace.ts";
