import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { createTelemetry } from "#core/telemetry";
import { realClock, realRandom } from "#test/clients";
import { OtlpReceiver } from "#test/support";
import { OtlpExporter } from "./exporter.ts";

const { signal } = new AbortController();
const telemetryFor = (endpoint: string) =>
  orThrow(createTelemetry({ otlp: { endpoint } }, "box", { clock: realClock, random: realRandom }));

test("spans are sent again after a 503 but not after a 400, and a flush fails if the collector is down", async () => {
  const receiver = new OtlpReceiver();
  onTestFinished(() => receiver.close());
  const telemetry = telemetryFor(await receiver.start());
  const exporter = orThrow(OtlpExporter.open(telemetry, {}));
  const send = async (name: string, status: number): Promise<boolean> => {
    const { tracer } = telemetry;
    tracer?.finish({ context: tracer.contextUnder(undefined), name, startMs: realClock.monotonicMs(), attributes: {} });
    receiver.status = status;
    return (await exporter.flushSpans(signal)).ok;
  };
  expect([await send("refused", 400), await send("late", 503), await send("last", 200)]).toEqual([false, false, true]);
  expect([receiver.problems, receiver.spans.map(({ name }) => name)]).toEqual([[], ["late", "last"]]);
  receiver.close();
  expect(await send("unsent", 200)).toBe(false);
});

test.each(["collector:4318", "http://user:secret@collector"])("the endpoint %s is refused", (endpoint) => {
  expect(OtlpExporter.open(telemetryFor(endpoint), {}).ok).toBe(false);
});
