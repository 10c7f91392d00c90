import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { readAllocation, readServices, type Store } from "#core/store";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { persist, restore } from "./snapshot.ts";
import { stateHash } from "./state-hash.ts";

/** A compressed snapshot with full rows. Its job has a running allocation with a service, a failed one and a pending one. */
const OLDER_SNAPSHOT = `
H4sIAAAAAAAAA8VUXWgcVRQ+Z3b27mSyu1m3+dESzBLS2gaSdreLTVJoWlpFBKvUPxBxuDtzszvN3bnr3JlNIyKLrTQoEZH6gwgJLX1oBW3AYgOFFq1FfCiR
oohQFPzDF/VFa1Gs3P1JI1SNvngeDuecOec737lz7o0DwLixe+9De+/fs/M+JPDNo5FL3yMA/oRkYHNDskNKD+WVGlFq8woxUSYjjp1NE084bCjbvwbbJ5nv
MT7s0TKLctcL969fi4Sgfm67YZiIySjqtRqmo6ifey0+mECCqMKIacSxmMMmaMiD7d3V7Fgum8vlRke3jORz+XxuJJ8b3XqnwbhbdAuc3R31GXWmH6idn/s4
/sgA9iPp2CMclvFZ0ZUB85ljxnbxUJmp2vwbv18tPHYLGj6dsth+ZifR0OJaOnYXozwoTR9EbQa1FWPn/sXYuf9h7KdXM/bSW/84tj6D+lLfU7+9AgDdcBhN
UuSiQHmyRSkdmWKFtUrdGpPMr7o2yziDEcTB4WXWd+AuJCrFIOu3YBaJXqauZy53TXdhzBblMvWc9v5NBdfbFPgh6789hvoHGK9pgzoan+pezA89z/WKT86f
VbxrSA6iMYNk8tkjF+4FgB6857/Q+0vckwtv9qwDAH2gTt5sFSQTqPwYxrWU1qmlETvJzfGTp0pHJgDA2EYilHNzQ/3YK0LwzJQblDKU84xaB5lxvUxQYhm7
8ReGO2u1Xw6/eOy2Xi2jbSStJmZ6d8OoF9Vx/pT5zOKPiYsIsANBkcFWnXJAgwHWlL/Z02wEQIcuXY/r6VZ5N0G1uXoGADSAHVCDZcGVfhRXdRXIu8+dWdS+
PPCdNru0+LLx+eWvFjqaWAigR/XT37507Ux2/gele7oB4fl1W6/N/Xx8HK+bAN2kE9NIcNKMTvjCCzrnsdfMmFFY1TMEhy4emiVXDrz/YdsXly/MmscWPlmK
NkdSZ0CaLGauKJ3pW9lag95qX37s4cVxfLAuX58FgNNH37uknXj1+KnkZx/NXTVeeH3hHazjaUrrehOwoTduuBEK3hB56e0T1fMIsDNa3xWNUM6FLYm+TxSk
Ht8nClaV+dIVntQTypNhuUx9l0nS0XALZVfWv0OUVSmX0O6wChfTZeYFEhIK1vJZWdS/mXVXLZdEU71NskJtJsF8PBQBtWSF2dDesENJiwxS0i4xJ+TMt2zh
TbhFSNEwEBWXi6AV6agw3xWOa1uchp5dgoS0KXe9osWqzAugq3kRrcab5NNA0Y22+UIE1iSbltBGbW4FYpJ5sGbZtApCBCq9AqYKVgR37elGri84k5BSJg2D
klVmQUk4Em5SkYLrOaq7H6qkeEnIwKoKHpaZhPQKz7I5dcsS2qrUd2lBJaep0zzORjtXAcgS9ZnThDN8wbkIAwmppnX9dPt/3fbE8u35A3IMYHlOBwAA`;

function restoredAgain(store: Store): Store {
  using state = persist(store);
  return orThrow(restore(state));
}

test("a snapshot with full rows can still be read, and written again", () => {
  const older = orThrow(restore([gunzipSync(Buffer.from(OLDER_SNAPSHOT, "base64"))]));
  for (const store of [older, restoredAgain(older)]) {
    const slots = store.allocations.ofJob("default", "web");
    const allocations = slots.map((slot) => readAllocation(store, slot).alloc);
    expect(allocations.map(({ name, clientStatus }) => `${name} ${clientStatus}`)).toEqual([
      "web.web[0] running",
      "web.web[1] failed",
      "web.web[2] pending",
    ]);
    expect(allocations[0]?.metrics?.scoreMetaData).not.toHaveLength(0);
    expect(slots.flatMap((slot) => readServices(store, slot))).toMatchObject([{ serviceName: "front", port: 80 }]);
    expect(store.services.get("default", "front")?.slots.size).toBe(1);
    expect(stateHash(store)).toBe(stateHash(older));
  }
});

test("an allocation takes less than 100 bytes of a snapshot", () => {
  const nodes = Array.from({ length: 100 }, (_, number) => sampleNode(number));
  const region = regionBook(nodes, [sampleJob({ taskGroups: [sampleGroup({ count: 3000 })] })]);
  const bytes = (): number => {
    using state = persist(region.store);
    return [...state].reduce((sum, piece) => sum + piece.length, 0);
  };
  const before = bytes();
  region.run();
  region.report("running", region.slots());
  expect((bytes() - before) / 3000).toBeLessThan(100);
  expect(stateHash(restoredAgain(region.store))).toBe(stateHash(region.store));
});
