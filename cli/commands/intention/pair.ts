import type { NativeIntention } from "#core/native-mesh";
import type { Context } from "#cli/shell";

export const PAIR_USAGE = "This command takes two arguments: <source> <destination>";
export const PAIR_HELP = `A service is written as NAME or NAMESPACE/NAME. An intention belongs to the namespace of its destination, and a
source without a namespace is in that namespace too.`;

/**
 * Converts the source and destination arguments to query parameters. Returns undefined unless there are exactly two.
 */
export function pairOf({
  args,
}: Context): { source: string; destination: string; namespace: string | undefined } | undefined {
  const [source, destination] = args;
  if (!source || !destination || args.length > 2) return undefined;
  const at = destination.indexOf("/");
  return { source, destination: destination.slice(at + 1), namespace: at < 0 ? undefined : destination.slice(0, at) };
}

export function sourceText(intention: NativeIntention): string {
  return `${intention.SourceNS}/${intention.SourceName}`;
}

export function destinationText(intention: NativeIntention): string {
  return `${intention.DestinationNS}/${intention.DestinationName}`;
}
