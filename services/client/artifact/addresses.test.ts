import { expect, test } from "vitest";
import { allowedAddresses } from "./addresses.ts";
import { defaultArtifactSettings } from "./protocol.ts";

test.each(["127.1", "2130706433", "0", "[::1]", "[::]", "[::ffff:127.0.0.1]", "localhost"])(
  "%s is refused by default",
  (host) =>
    expect(allowedAddresses(new URL(`http://${host}`), defaultArtifactSettings)).rejects.toThrow("allow_loopback"),
);

test.each(["169.254.169.254", "[::ffff:a9fe:a9fe]", "[fd00:ec2::254]"])("%s is always refused", (host) =>
  expect(
    allowedAddresses(new URL(`http://${host}`), { ...defaultArtifactSettings, allowsLoopback: true }),
  ).rejects.toThrow("metadata"),
);
