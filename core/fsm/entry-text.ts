import { decodeBinary } from "#core/wire";
import { commandTypes } from "./commands.ts";
import { decodeEntry } from "./entry.ts";

/**
 * Describes a log entry in readable form: the name of the command, and its payload as JSON. Secrets are replaced by
 * `<redacted>`. The payload of an unknown type is not shown, because it might contain secrets.
 */
export function entryText(data: Uint8Array): string {
  const entry = decodeEntry(data);
  if (!entry.ok) return "cannot be read";
  const { type, payload } = entry.value;
  const known = Object.entries(commandTypes).find(([, command]) => command.number === type);
  if (known === undefined) return `type ${type}, unknown to this version, is not shown`;
  const [name, command] = known;
  const decoded = decodeBinary(command.payload as never, payload);
  return decoded.ok ? `${name} ${JSON.stringify(decoded.value)}` : `${name}, which cannot be read`;
}
