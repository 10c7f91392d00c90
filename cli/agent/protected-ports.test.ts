import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { resolveOptions } from "./options.ts";
import { protectedPortsOf } from "./protected-ports.ts";

test("the ports of the agent and of local daemons are protected, but not those of remote ones", () => {
  const settings = {
    consul: { default: { address: "127.0.0.1:8501" }, socket: { address: "unix:///run/consul" } },
    vault: {
      default: { enabled: true, address: "https://localhost" },
      remote: { enabled: true, address: "https://vault.example:8200" },
    },
  };
  const options = orThrow(resolveOptions(settings, { dev: true, servers: undefined }, "host"));
  const ports = protectedPortsOf(options).map(({ address, port }) => `${address}:${port}`);
  expect(ports).toEqual([":4646", ":4647", ":4648", "127.0.0.1:4653", "127.0.0.1:8501", "127.0.0.1:443", "::1:443"]);
});
