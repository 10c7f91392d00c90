import { mkdirSync } from "node:fs";
import { err, ok, type Result } from "#core/base";
import type { ClientConfig } from "./config.ts";
import { refuseForeign } from "./foreign.ts";

const STICKY = 0o1000;

export function makeFolders(config: ClientConfig): Result<void> {
  try {
    mkdirSync(config.stateDirectory, { recursive: true, mode: 0o700 });
    mkdirSync(config.allocDirectory, { recursive: true, mode: 0o711 });
    return refuseForeign(config.stateDirectory) ?? refuseForeign(config.allocDirectory, STICKY) ?? ok(undefined);
  } catch (cause) {
    return err("io", `cannot create the client's directories: ${(cause as Error).message}`, { cause: cause as Error });
  }
}
