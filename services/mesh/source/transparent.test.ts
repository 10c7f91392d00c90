import { expect, test } from "vitest";
import type { Intention } from "#core/mesh";
import { allowedDestinations, virtualAddresses } from "./transparent.ts";

function intention(DestinationName: string, Action: string, Precedence: number): Intention {
  return { SourceName: "web", DestinationName, Action, Precedence } as Intention;
}

test("a transparent proxy gets the services that its intentions allow", () => {
  const members = ["api", "db", "bad\nname"];
  expect(allowedDestinations([intention("db", "deny", 9)], members, true)).toEqual(["api"]);
  const intentions = [intention("legacy", "allow", 9), intention("legacy", "deny", 8), intention("*", "deny", 6)];
  expect(allowedDestinations(intentions, members, true)).toEqual(["legacy"]);
});

test("names whose virtual addresses collide both lose that address", () => {
  const owners = new Map<string | undefined, string>();
  const addressOf = (name: string) => virtualAddresses([name]).get(name);
  let count = 0;
  while (!owners.has(addressOf(`s${count}`))) owners.set(addressOf(`s${count}`), `s${count++}`);
  const contested = addressOf(`s${count}`);
  const both = virtualAddresses([`s${count}`, owners.get(contested) as string]);
  expect(new Set([contested, ...both.values()]).size).toBe(3);
});
