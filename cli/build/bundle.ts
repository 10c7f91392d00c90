import { join, relative } from "node:path";
import { build, type BuildOptions, type OutputOptions, type Plugin } from "rolldown";

const FOLDER = "bundle";
/**
 * Matches the imports that are not bundled: packages, Node's own modules and generated protobuf messages. The
 * exception is `yaml`, which is bundled because every command that reads HCL would otherwise load its 72 files.
 */
const EXTERNAL = /^(?!yaml$)(?:[^./#]|#csi\/|#envoy\/|#plugin-protocol\/)/;

/**
 * Merges compiled modules into fewer files, because Node spends most of its startup time on finding and linking
 * modules. Returns the file that replaces each of `modules`. All paths are relative to `dist`.
 *
 * File names contain a hash of the content, and the files of earlier builds are kept, so that an agent that is still
 * running can load the modules of its own build.
 */
export function bundle(dist: string, modules: readonly string[]): Promise<ReadonlyMap<string, string>> {
  return merge(dist, modules, {});
}

/**
 * Like `bundle`, but for the modules of a single command. It leaves out all modules that the command does not use.
 * Doing this for all commands would result in hundreds of small files.
 */
export function bundleAlone(dist: string, modules: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const codeSplitting: OutputOptions["codeSplitting"] = { groups: [{ name: "start", tags: ["$initial"] }] };
  return merge(dist, modules, { treeshake: { moduleSideEffects: false }, output: { codeSplitting } });
}

async function merge(
  dist: string,
  modules: readonly string[],
  options: BuildOptions,
): Promise<ReadonlyMap<string, string>> {
  const { output } = await build({
    ...options,
    input: [...new Set(modules)].map((path) => join(dist, path)),
    platform: "node",
    tsconfig: false,
    external: EXTERNAL,
    plugins: [originalLocations(dist)],
    checks: { pluginTimings: false, ineffectiveDynamicImport: false },
    output: {
      ...options.output,
      dir: join(dist, FOLDER),
      entryFileNames: "[name]-[hash].js",
      keepNames: true,
      comments: false,
    },
  });
  return new Map(
    output.flatMap((file) =>
      file.type === "chunk" && file.isEntry && file.facadeModuleId
        ? [[relative(dist, file.facadeModuleId), join(FOLDER, file.fileName)]]
        : [],
    ),
  );
}

/**
 * Makes `import.meta.url` refer to a module's location before bundling. Modules use it to find their worker threads and
 * helper programs.
 */
function originalLocations(dist: string): Plugin {
  const address = "import.meta.url";
  const handler = (code: string, path: string): string =>
    code.replaceAll(address, () => `new URL(${JSON.stringify(relative(join(dist, FOLDER), path))}, ${address}).href`);
  return { name: "original-locations", transform: { filter: { code: address }, handler } };
}
