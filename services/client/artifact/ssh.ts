/**
 * Returns a configuration that makes ssh connect to the checked address of each URL, because a second lookup could give
 * another address. The first value of a setting counts, so the node's own rules win. Other hosts are left alone,
 * because the node's configuration may lead to them, as it does to a jump host.
 */
export function sshConfig(addresses: ReadonlyMap<URL, string>): string {
  const withPortsFirst = [...addresses].sort(([left], [right]) => Number(right.port) - Number(left.port));
  const rules = withPortsFirst.flatMap(([{ hostname, port }, address]) => {
    const host = hostname.replace(/^\[(.*)\]$/, "$1").toLowerCase();
    return [
      port === "" ? `Match host ${host}` : `Match host ${host} exec "test %p = ${port}"`,
      `HostName ${address}`,
      // Without an alias, ssh would look for the key of the host under its address.
      `HostKeyAlias ${port === "" || port === "22" ? host : `[${host}]:${port}`}`,
    ];
  });
  return ["Include /etc/ssh/ssh_config", ...rules, ""].join("\n");
}
