import { expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import { ServiceRegistration } from "#core/model";
import { empty } from "#core/schema";
import { ManualTime } from "#test/clients";
import { RemoteServices } from "./remote-services.ts";

const instance = (address: string) => empty(ServiceRegistration, { address });

test("a service is fetched at most once a second, and the last result is kept while no server answers", async () => {
  const time = new ManualTime();
  let answer: Result<readonly ServiceRegistration[]> = err("unavailable", "away");
  const asked: string[] = [];
  const services = new RemoteServices((namespace, service) => {
    asked.push(`${namespace}/${service}`);
    return Promise.resolve(answer);
  }, time);
  const addresses = async () => (await services.instances("default", "web"))?.map(({ address }) => address);
  expect(await addresses()).toBeUndefined();
  answer = ok([instance("10.0.0.1")]);
  expect(await Promise.all([addresses(), addresses(), addresses()])).toEqual([
    ["10.0.0.1"],
    ["10.0.0.1"],
    ["10.0.0.1"],
  ]);
  expect(asked).toEqual(["default/web", "default/web"]);
  answer = err("unavailable", "away");
  await time.pass(5_000);
  expect(await addresses()).toEqual(["10.0.0.1"]);
  expect(asked).toHaveLength(3);
});
