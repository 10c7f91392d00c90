import { join, relative } from "node:path";
import { build, type Plugin } from "rolldown";

const FOLDER = "bundle";
/**
 * Matches the imports that are not bundled: packages, Node's own modules and the generated messages of Envoy. The
 * exception is `yaml`, which is bundled because every command that reads HCL would otherwise load its 72 files.
 */
const EXTERNAL = /^(?!yaml$)(?:[^./#]|#envoy\/)/;

/**
 * Merges compiled modules into fewer files, because Node spends most of its startup time on finding and linking
 * modules. Returns the file that replaces each of `modules`. All paths are relative to `dist`.
 *
 * File names contain a hash of the content, and the files of earlier builds are kept, so that an agent that is still
 * running can load the modules of its own build.
 */
export async function bundle(dist: string, modules: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const { output } = await build({
    input: [...new Set(modules)].map((path) => join(dist, path)),
    platform: "node",
    tsconfig: false,
    external: EXTERNAL,
    plugins: [originalLocations(dist)],
    checks: { pluginTimings: false, ineffectiveDynamicImport: false },
    output: { dir: join(dist, FOLDER), entryFileNames: "[name]-[hash].js", keepNames: true },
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
