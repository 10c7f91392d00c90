import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

/** The folders and files from which the web UI is built, relative to the checkout. */
const SOURCES = ["ui", "core", "cli/build/ui.ts", "package-lock.json"];
const BROWSERS = ["chrome123", "firefox121", "safari17.5"];
/** The file that lists the bundled packages with their licences, which must be distributed with them. */
const LICENSES = "licenses.json";
const FONT = "@fontsource-variable/inter";

/** Bundles the web UI into `folder`, unless that already holds the result for the current sources. */
export async function buildUi(checkout: string, folder: string): Promise<void> {
  const [stamp, sources] = [join(folder, ".built"), fingerprint(checkout)];
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === sources) return;
  const { build } = await import("vite");
  // The modules of core have no side effects, so the bundle can leave out all that the UI does not use.
  const treeshake = { moduleSideEffects: [{ test: /\/core\/.*\.ts$/, sideEffects: false }] };
  const rolldownOptions = { treeshake, checks: { pluginTimings: false } };
  await build({
    root: join(checkout, "ui"),
    base: "/ui/",
    configFile: false,
    logLevel: "error",
    resolve: { conditions: ["source", "browser", "module", "default"] },
    worker: { rolldownOptions },
    build: {
      outDir: folder,
      emptyOutDir: true,
      target: BROWSERS,
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      license: { fileName: LICENSES },
      // Each further file of the first view costs a request, and a browser sends only six at once.
      rolldownOptions: {
        ...rolldownOptions,
        output: { codeSplitting: { groups: [{ name: "app", tags: ["$initial"] }] } },
      },
    },
  });
  addHeadStart(checkout, folder);
  addFontLicense(checkout, folder);
  for (const name of readdirSync(join(folder, "assets")).filter((each) => /\.(?:js|css|svg)$/.test(each))) {
    const path = join(folder, "assets", name);
    writeFileSync(`${path}.gz`, gzipSync(readFileSync(path)));
  }
  writeFileSync(stamp, sources);
}

/** Lets the page run `ui/head-start.js` and load its font while the application is still loading. */
function addHeadStart(checkout: string, folder: string): void {
  const [names, page] = [readdirSync(join(folder, "assets")), join(folder, "index.html")];
  const [worker, font] = [/^worker-.*\.js$/, /\.woff2$/].map((form) => names.find((name) => form.test(name)));
  if (!worker || !font) throw new Error("the bundle of the web UI lacks its worker or its font");
  const script = readFileSync(join(checkout, "ui/head-start.js"), "utf8").replace("{worker}", worker);
  const start = `start-${createHash("sha256").update(script).digest("hex").slice(0, 8)}.js`;
  writeFileSync(join(folder, "assets", start), script);
  const tags = [
    `<script async src="/ui/assets/${start}"></script>`,
    `<link rel="preload" as="font" crossorigin href="/ui/assets/${font}">`,
  ];
  writeFileSync(page, readFileSync(page, "utf8").replace("<script", `${tags.join("\n    ")}\n    <script`));
}

/** Vite lists only the packages from which it takes code. */
function addFontLicense(checkout: string, folder: string): void {
  const read = (name: string): string => readFileSync(join(checkout, "node_modules", FONT, name), "utf8");
  const { version, license } = JSON.parse(read("package.json")) as { version: string; license: string };
  const listed = JSON.parse(readFileSync(join(folder, LICENSES), "utf8")) as object[];
  const font = { name: FONT, version, identifier: license, text: read("LICENSE") };
  writeFileSync(join(folder, LICENSES), JSON.stringify([...listed, font], undefined, 2));
}

/** Returns a hash of the names, sizes and modification times of the sources. */
function fingerprint(checkout: string): string {
  const hash = createHash("sha256");
  const add = (path: string): void => {
    const file = statSync(join(checkout, path));
    if (file.isDirectory()) for (const name of readdirSync(join(checkout, path))) add(join(path, name));
    else if (!path.endsWith(".test.ts")) hash.update(`${path} ${file.size} ${file.mtimeMs}\n`);
  };
  SOURCES.forEach(add);
  return hash.digest("hex");
}
