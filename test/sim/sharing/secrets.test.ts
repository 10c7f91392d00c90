import { expect, test, vi } from "vitest";
import { err, orThrow, Secret, utf8Decode, utf8Encode } from "#core/base";
import { AuthMethodConfig, type SharedRow, StoredAuthMethod } from "#core/model";
import { empty } from "#core/schema";
import { readShared } from "#core/sharing";
import { methodContext } from "#server/sign-in";
import { tokenContext } from "#server/tokens";
import { type RulesRegion, RulesWorld } from "./world.ts";

const AWAY = err("unavailable", "the key service is away");

async function started() {
  const world = new RulesWorld("eu", "us");
  const [eu, us] = world.regions as [RulesRegion, RulesRegion];
  await eu.createToken("revoked");
  await world.time.pass(1000);
  const clear = async (encrypted: SharedRow["encrypted"] | undefined, context: string): Promise<string> =>
    encrypted?.keyId ? utf8Decode(orThrow(await us.cipher.decrypt(encrypted, context))) : "missing";
  const secrets = async (): Promise<string[]> => [
    await clear(us.store.tokens.get("new")?.encrypted, tokenContext("new")),
    await clear(us.store.signIn.methods.get("sso")?.encrypted, methodContext("sso")),
  ];
  const change = async (): Promise<void> => {
    const encrypted = orThrow(await eu.cipher.encrypt(utf8Encode("secret-sso"), methodContext("sso")));
    const config = empty(AuthMethodConfig, { oidcClientSecret: new Secret("redacted") });
    orThrow(eu.write({ name: "authMethodPut", payload: empty(StoredAuthMethod, { name: "sso", config, encrypted }) }));
    await eu.createToken("new");
    eu.write({ name: "tokensDelete", payload: { accessorIds: ["revoked"] } });
    await world.time.pass(3000);
  };
  return { world, time: world.time, eu, us, secrets, change };
}

const outages = {
  "the region's keyring fails": (_: RulesRegion, us: RulesRegion) =>
    vi.spyOn(us.cipher, "encrypt").mockResolvedValue(AWAY),
  "the region's keyring hangs": (_: RulesRegion, us: RulesRegion) =>
    vi.spyOn(us.cipher, "encrypt").mockReturnValue(new Promise(() => {})),
  "the authority's keyring fails": (eu: RulesRegion) => vi.spyOn(eu.cipher, "decrypt").mockResolvedValue(AWAY),
};

test.each(Object.entries(outages))(
  "tokens come and go while %s, and a new leader fetches the secrets",
  async (_, begin) => {
    const { world, time, eu, us, secrets, change } = await started();
    const outage = begin(eu, us);
    await change();
    expect([...us.store.tokens.rows.values()].map(({ accessorId }) => accessorId)).toEqual(["new"]);
    expect(await secrets()).toEqual(["missing", "missing"]);
    outage.mockRestore();
    us.restart();
    await time.pass(20_000);
    expect(await secrets()).toEqual(["secret-new", "secret-sso"]);
    world.sent.length = 0;
    await time.pass(60_000);
    expect(world.sent.map(({ name }) => name)).not.toContain("rules.secrets");
  },
);

test("a region whose keyring fails says so, and gets the authority only after it has recovered", async () => {
  const { world, time, eu, us, secrets, change } = await started();
  const outage = vi.spyOn(us.cipher, "encrypt").mockResolvedValue(AWAY);
  await change();
  await time.pass(60_000);
  expect((await world.finish(eu.rules.status())).regions?.[1]?.problem).toContain("without their secrets: the key");
  expect((await world.finish(eu.rules.setAuthority("us", false))).ok).toBe(false);
  outage.mockRestore();
  await time.pass(20_000);
  expect(await secrets()).toEqual(["secret-new", "secret-sso"]);
  orThrow(await world.finish(eu.rules.setAuthority("us", false)));
});

test("a successor fetches the missing secrets before it takes over", async () => {
  const { world, eu, secrets, change } = await started();
  const outage = vi.spyOn(eu.cipher, "decrypt").mockResolvedValue(AWAY);
  await change();
  outage.mockRestore();
  orThrow(await world.finish(eu.rules.setAuthority("us", false)));
  expect(await secrets()).toEqual(["secret-new", "secret-sso"]);
});

test("a secret that arrives late does not bring back a revoked token", async () => {
  const { us, change } = await started();
  const row = readShared(us.store, "token:revoked");
  await change();
  orThrow(us.write({ name: "secretsCopy", payload: { rows: [row] } }));
  expect(us.store.tokens.get("revoked")).toBeUndefined();
});
