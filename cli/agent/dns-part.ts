import { ok, product, type Result } from "#core/base";
import { answerDns, type DnsInstance, serviceAskedFor } from "#core/discovery";
import { DnsServer } from "#integrations/dns";
import type { AgentOptions } from "./options.ts";
import type { Machine } from "./server-part.ts";

/** Returns the instances of a service, or undefined if they cannot be determined at the moment. */
export type FindInstances = (
  namespace: string,
  service: string,
) => Iterable<DnsInstance> | undefined | Promise<Iterable<DnsInstance> | undefined>;

/** The DNS server of this agent. If the agent has none, `close` does nothing. */
export type DnsPart = Pick<DnsServer, "close">;

const domain = product.name;

/**
 * Starts the DNS server if one is configured. With `-dev`, DNS is on by default; if its default port is in use, the
 * agent starts without it.
 */
export async function openDns(
  { dnsPort, httpAddress, isDev, settings }: AgentOptions,
  { random, logger }: Machine,
  find: FindInstances,
): Promise<Result<DnsPart>> {
  const none: DnsPart = { close: () => Promise.resolve() };
  if (dnsPort === undefined) return ok(none);
  const server = new DnsServer(domain, async (question) => {
    const asked = serviceAskedFor(question.name, domain);
    const found = asked ? await find(asked.namespace, asked.service) : [];
    return found && answerDns(question, domain, found, random);
  });
  const address = settings.addresses?.dns ?? httpAddress;
  const bound = await server.listen(address, dnsPort);
  if (bound.ok) {
    logger.log("info", `DNS answers for *.service.${domain} at ${address}, port ${dnsPort}`);
    if (settings.acl?.enabled)
      logger.log("info", 'DNS answers only for namespaces in which the policy "anonymous" grants read-services');
    return ok(server);
  }
  if (!isDev || settings.ports?.dns !== undefined) return bound;
  logger.log("warn", `${bound.failure.message}; this agent does not answer DNS`, { hint: bound.failure.hint });
  return ok(none);
}
