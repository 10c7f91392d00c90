/** Reads `HOST`, `HOST:PORT` or `[IPV6]:PORT`. The result has the form of a tagged address in Consul. */
export function splitHostAndPort(text: string, defaultPort: number): { Address: string; Port: number } {
  const parts = /^(?:\[([^\]]*)\]|([^:]*)):(\d+)$/.exec(text);
  return parts ? { Address: parts[1] ?? parts[2] ?? "", Port: Number(parts[3]) } : { Address: text, Port: defaultPort };
}
