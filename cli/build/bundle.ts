import { createRequire } from "node:module";
import { join, relative } from "node:path";
import { build, type BuildOptions, type Plugin } from "rolldown";

const { saveBytecode } = createRequire(import.meta.url)("../../../bin/compiled.cjs") as {
  readonly saveBytecode: (file: string) => void;
};

const FOLDER = "bundle";
/**
 * Matches packages and Node's own modules, which are not bundled. The exception is `yaml`, because every command that
 * reads HCL would otherwise load its 72 files.
 */
const PACKAGES = /^(?!yaml$)[^./#]/;
const GENERATED_MESSAGES = /^#(?:csi|envoy|plugin-protocol)\//;

/** Escapes other characters than ASCII, because a single one makes Node keep a whole file with two bytes per character. */
const asciiOnly: Plugin = {
  name: "ascii-only",
  renderChunk: (code) =>
    code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
};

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
 * Doing this for all commands would result in hundreds of small files. The files are CommonJS, because only that can be
 * loaded from saved bytecode (see bin/compiled.cjs). `workers` are the entry points of threads that the command starts.
 */
export async function bundleAlone(
  dist: string,
  modules: readonly string[],
  workers: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const treeshake = { moduleSideEffects: false };
  const name = "[name]-[hash].cjs";
  return merge(dist, modules, {
    treeshake,
    // Generated messages are bundled too. As ES modules, they would load a second copy of the protobuf library.
    external: PACKAGES,
    plugins: [bundledPaths(await merge(dist, workers, { treeshake })), asciiOnly],
    output: {
      codeSplitting: { groups: [{ name: "start", tags: ["$initial"] }] },
      format: "cjs",
      strict: true,
      dynamicImportInCjs: false,
      entryFileNames: name,
      chunkFileNames: name,
    },
  });
}

async function merge(
  dist: string,
  modules: readonly string[],
  options: BuildOptions,
): Promise<ReadonlyMap<string, string>> {
  const { output } = await build({
    external: [PACKAGES, GENERATED_MESSAGES],
    ...options,
    input: [...new Set(modules)].map((path) => join(dist, path)),
    platform: "node",
    tsconfig: false,
    plugins: [originalLocations(dist), options.plugins],
    checks: { pluginTimings: false, ineffectiveDynamicImport: false },
    output: {
      entryFileNames: "[name]-[hash].js",
      ...options.output,
      dir: join(dist, FOLDER),
      keepNames: true,
      comments: false,
    },
  });
  for (const { fileName } of output) if (fileName.endsWith(".cjs")) saveBytecode(join(dist, FOLDER, fileName));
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

/** Replaces each string that is the path of a bundled module with the path of its bundle. */
function bundledPaths(bundles: ReadonlyMap<string, string>): Plugin {
  const handler = (code: string): string =>
    [...bundles].reduce((text, [path, bundled]) => text.replaceAll(`"${path}"`, `"${bundled}"`), code);
  return { name: "bundled-paths", transform: { filter: { code: [...bundles.keys()] }, handler } };
}
