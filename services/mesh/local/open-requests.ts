/**
 * Counts the open HTTP requests and TCP connections in Envoy's statistics. Idle HTTP connections do not count, because
 * clients keep them open for reuse. Connections to the admin interface do not count either.
 */
export function openIn(gauges: ReadonlyMap<string, number>): number {
  const sum = (pattern: RegExp): number =>
    [...gauges].reduce((total, [name, count]) => (pattern.test(name) ? total + count : total), 0);
  const connections = sum(/^listener\.(?!(?:local_)?admin\.)(?!.*\.worker_\d+\.).*\.downstream_cx_active$/);
  const httpConnections = sum(/^http\.(?!admin\.).*\.downstream_cx_active$/);
  return Math.max(0, connections - httpConnections) + sum(/^http\.(?!admin\.).*\.downstream_rq_active$/);
}
