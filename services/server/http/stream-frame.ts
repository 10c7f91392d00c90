import type { AnswerFrame } from "#core/rpc";
import { jsonText } from "#core/wire";

/** Encodes a frame as Nomad's API does. Empty fields are left out, so a heartbeat is `{}`. */
export function encodeFrame({ file, offset, data, fileEvent }: AnswerFrame): string {
  const members: string[] = [];
  if (offset !== 0) members.push(`"Offset":${offset}`);
  if (data && data.length > 0) members.push(`"Data":"${Buffer.from(data).toString("base64")}"`);
  if (file !== "") members.push(`"File":${jsonText(file)}`);
  if (fileEvent) members.push(`"FileEvent":${jsonText(fileEvent)}`);
  return `{${members.join(",")}}`;
}
