import { compareBytes, crc32c, err, isUuid, ok, type Random, type Result, uuidFrom } from "#core/base";
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
  type Entry,
  type RecoveredState,
  votersOf,
} from "#core/raft";

/**
 * The term of a recovery entry is this much higher than that of the entry before it. All survivors add the same amount,
 * so the most up-to-date log remains the most up-to-date. The amount is large, so that a recovery entry cannot be
 * confused with one that a real leader wrote.
 */
const TERM_JUMP = 1_000_000;

/** Reads `peers.json`, which has the same format as in Nomad. */
export function parsePeersFile(text: string, ownId: string): Result<Configuration> {
  const configuration = configurationIn(text);
  if (!configuration) return err("invalid", 'the file must be a list such as [{"id": "UUID", "address": "HOST:4647"}]');
  const ids = configuration.members.map(({ id }) => id);
  const wrong = configuration.members.find(({ id, address }) => !isUuid(id) || !/.:\d+$/.test(address));
  if (wrong) return err("invalid", `server "${wrong.id}" needs a UUID as its id, and an address with a port`);
  if (new Set(ids).size < ids.length) return err("invalid", "the file names a server twice");
  if (!ids.includes(ownId)) return err("invalid", `the file does not name this server, whose id is ${ownId}`);
  return votersOf(configuration).length === 0 ? err("invalid", "the file names no voter") : ok(configuration);
}

function configurationIn(text: string): Configuration | undefined {
  try {
    const rows = JSON.parse(text) as { id: string; address: string; non_voter?: boolean }[];
    const members = rows.map((row) => ({ ...row, suffrage: row.non_voter ? "nonvoter" : "voter" }) as const);
    // Decoding checks the types and the number of members, and sorts them.
    return decodeConfiguration(encodeConfiguration({ members }));
  } catch {
    return undefined;
  }
}

/** Returns the entry that forces a configuration, or undefined if an interrupted recovery has already written it. */
export function recoveryEntry({ entries, snapshot }: RecoveredState, configuration: Configuration): Entry | undefined {
  const data = encodeConfiguration(configuration);
  const last = entries.at(-1);
  if (last && last.term > TERM_JUMP && compareBytes(last.data, data) === 0) return undefined;
  const { index, term } = last ?? snapshot ?? { index: 0, term: 0 };
  return { index: index + 1, term: term + TERM_JUMP, kind: "configuration", data };
}

/**
 * Returns the cluster id after a recovery. A new id keeps out lost servers that come back with a different history.
 * Several survivors must agree on the id, so they derive it from the configuration. A single survivor takes a random
 * id, because a derived one would repeat if it were recovered with the same file again.
 */
export function recoveredClusterId(clusterId: string, configuration: Configuration, random: Random): string {
  if (configuration.members.length === 1) return uuidFrom(random);
  return `${clusterId.replace(/\+.*/, "")}+${crc32c(encodeConfiguration(configuration)).toString(16)}`;
}
