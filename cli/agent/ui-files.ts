import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { ReadUiFile, UiFile } from "#core/api";
import type { AgentOptions } from "./options.ts";

const FOLDER = new URL("../../ui/", import.meta.url);
/** Matches the files that the build writes. Their names contain a hash of the content. */
const ASSET = /^assets\/[\w.-]+\.(\w+)$/;
const TYPES: ReadonlyMap<string, string> = new Map([
  ["js", "text/javascript; charset=utf-8"],
  ["css", "text/css; charset=utf-8"],
  ["svg", "image/svg+xml"],
  ["woff2", "font/woff2"],
]);

/** Serves the files that `cli/build/ui.ts` has written. Nothing is read before a browser asks for it. */
export function uiPorts({ settings, region }: AgentOptions): { uiEnabled: boolean; readUiFile: ReadUiFile } {
  const uiEnabled = settings.ui?.enabled ?? true;
  const readUiFile: ReadUiFile = async (path, acceptsGzip) => {
    if (!uiEnabled) return missing("The web UI is turned off by ui.enabled in the configuration.");
    // The UI does its own routing, so every other path gets the same page.
    return path.startsWith("assets/") ? asset(path, acceptsGzip) : page(region);
  };
  return { uiEnabled, readUiFile };
}

async function asset(path: string, acceptsGzip: boolean): Promise<UiFile> {
  const type = TYPES.get(ASSET.exec(path)?.[1] ?? "");
  const compressed = type && acceptsGzip ? await read(`${path}.gz`) : undefined;
  const body = compressed ?? (type && (await read(path)));
  if (!type || !body) return missing("This version of the web UI has no such file. Reload the page.");
  const headers = { "Cache-Control": "public, max-age=31536000, immutable", ...securityHeaders("") };
  return found(body, type, compressed ? { ...headers, "Content-Encoding": "gzip" } : headers);
}

async function page(region: string): Promise<UiFile> {
  const template = await read("index.html");
  if (!template) return missing("The web UI has not been built. Run `npm run build`.");
  const nonce = randomBytes(16).toString("base64");
  const html = template
    .toString()
    .replace("{nonce}", nonce)
    .replace("{region}", () => encodeURIComponent(region));
  const headers = { "Cache-Control": "no-store", ...securityHeaders(` 'nonce-${nonce}'`) };
  return found(Buffer.from(html), "text/html; charset=utf-8", headers);
}

/** The nonce admits the style sheets that the editor and the terminal create. It is never valid for scripts. */
function securityHeaders(styleNonce: string): UiFile["headers"] {
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    `style-src 'self'${styleNonce}`,
    // xterm.js sets true colours with style attributes, and Chrome adds such attributes while text is edited.
    "style-src-attr 'unsafe-inline'",
    "connect-src 'self'",
    "font-src 'self'",
    "img-src 'self' data:",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ];
  return {
    "Content-Security-Policy": policy.join("; "),
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
  };
}

function read(path: string): Promise<Buffer | undefined> {
  return readFile(new URL(path, FOLDER)).catch(() => undefined);
}

function found(body: Buffer, type: string, headers: UiFile["headers"]): UiFile {
  return { status: 200, headers: { ...headers, "Content-Type": type, "Content-Length": String(body.length) }, body };
}

function missing(message: string): UiFile {
  return { status: 404, headers: { "Content-Type": "text/plain; charset=utf-8" }, body: Buffer.from(`${message}\n`) };
}
