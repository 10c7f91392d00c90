import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Clock, err, type Logger, ok, type Random, type Result, type Timers } from "#core/base";
import type { Consensus } from "#server/consensus";
import type { Keyring } from "#server/keyring";
import { Tokens } from "#server/tokens";
import type { DiskRoom } from "./disk-room.ts";
import type { AgentOptions } from "./options.ts";
import { tokenOptions } from "./token-settings.ts";

const RESET_FILE = "server/acl-bootstrap-reset";
const ACCESS_CONTROL_OFF =
  "this region has ACL tokens, but access control is off, so every request is allowed; set acl { enabled = true } to turn it on";

export function openTokens(
  { settings }: AgentOptions,
  dataDir: string,
  { consensus, keyring, disk }: { readonly consensus: Consensus; readonly keyring: Keyring; readonly disk: DiskRoom },
  machine: { readonly clock: Clock; readonly timers: Timers; readonly random: Random; readonly logger: Logger },
): Tokens {
  const ports = {
    ...machine,
    logger: machine.logger.child("tokens"),
    store: () => consensus.store,
    propose: consensus.propose.bind(consensus),
    diskRefusal: () => disk.refusal,
    resetIndex: () => readResetIndex(dataDir),
    cipher: keyring,
  };
  const tokens = new Tokens(ports, tokenOptions(settings));
  keyring.addUser(tokens);
  consensus.onLeadership(({ isEstablished }) => {
    tokens.collector.lead(isEstablished);
    if (isEstablished && !settings.acl?.enabled && consensus.store.tokens.rows.size > 0)
      ports.logger.log("warn", ACCESS_CONTROL_OFF);
  });
  return tokens;
}

/**
 * Reads the index with which an operator allows another ACL bootstrap, or 0 if there is no such file. Failures are
 * shown to callers without a token, so they contain neither the full path nor the content of the file.
 */
async function readResetIndex(dataDir: string): Promise<Result<number>> {
  try {
    const content = (await readFile(join(dataDir, RESET_FILE), "utf8")).trim();
    return /^\d{1,15}$/.test(content)
      ? ok(Number(content))
      : err("bad_request", `${RESET_FILE} must contain only the reset index`);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return ok(0);
    return err("io", `${RESET_FILE} cannot be read: ${code}`, { hint: "make the file readable for the agent's user" });
  }
}
