import { type OfferedService, PORT_MAX, type Service } from "#core/model";

/** The characters of host names and IP addresses, which may have brackets, a zone or a port. */
const ADDRESS = /^[\w.:%[\]-]{0,261}$/;
const CONTROL = /[\p{Cc}\u2028\u2029]/u;
const SHOWN_LENGTH_MAX = 100;

/**
 * Describes a value that could break the files into which templates write it. Nodes and servers share this rule, so that
 * a node can tell the user about what the servers would drop. Text that the job spells out is its author's choice.
 */
export function malformedValue(offered: OfferedService, service: Service): string | undefined {
  const { name, address, port, tags, mesh } = offered;
  const badPort = [port, mesh?.port ?? 0].find((each) => each < 0 || each > PORT_MAX);
  if (badPort !== undefined) return `port ${badPort} must be between 0 and ${PORT_MAX}`;
  const badAddress = [address, mesh?.address ?? "", mesh?.wan ?? ""].find(
    (each) => !ADDRESS.test(each) && each !== service.address && each !== service.taggedAddresses?.["wan"],
  );
  if (badAddress !== undefined) return `address ${shown(badAddress)} must be an IP address or a host name`;
  const texts = [name, ...(tags ?? []), ...(mesh?.tags ?? []), ...Object.entries(mesh?.meta ?? {}).flat(), offered.key];
  const suspects = texts.filter((each) => CONTROL.test(each));
  if (suspects.length === 0) return undefined;
  const written = writtenTexts(service);
  const badText = suspects.find((each) => !written.has(each));
  return badText && `${shown(badText)} cannot contain line breaks or other control characters`;
}

function writtenTexts({ tags, canaryTags, meta, canaryMeta, connect }: Service): Set<string> {
  const sidecar = connect?.sidecarService;
  return new Set([
    ...[tags, canaryTags, sidecar?.tags].flatMap((each) => each ?? []),
    ...[meta, canaryMeta, sidecar?.meta].flatMap((each) => Object.entries(each ?? {}).flat()),
  ]);
}

function shown(text: string): string {
  return JSON.stringify(text.slice(0, SHOWN_LENGTH_MAX));
}
