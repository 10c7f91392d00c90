import { err, ok, type Result } from "#core/base";

/** The oldest version of Envoy that knows all the configuration fields that Drover sends. */
const VERSION_MIN = [1, 28] as const;

/** Reads the output of `envoy --version`, and refuses a version that is too old. */
export function checkEnvoyVersion(binary: string, output: string): Result<string> {
  const version = /version: \S*?\/((\d+)\.(\d+)\.\d+)/.exec(output);
  if (!version) return err("invalid", `${binary} does not report a version of Envoy: ${output.trim()}`);
  const [major, minor] = [Number(version[2]), Number(version[3])];
  if (major > VERSION_MIN[0] || (major === VERSION_MIN[0] && minor >= VERSION_MIN[1])) return ok(version[1] as string);
  return err("invalid", `${binary} is Envoy ${major}.${minor}; at least ${VERSION_MIN.join(".")} is needed`);
}
