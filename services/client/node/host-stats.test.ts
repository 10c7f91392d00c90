import { expect, test } from "vitest";
import { disksIn } from "./host-stats.ts";

test("the disks of a node do not reveal the ids of allocations", () => {
  const id = "5e0c1f2a-0000-4000-8000-000000000001";
  const table = [
    "/dev/sda1 / ext4 rw 0 0",
    "tmpfs /run tmpfs rw 0 0",
    `/dev/sda1 /run/drover/${id}/0 ext4 rw 0 0`,
    `/dev/loop0 /data/alloc/${id}/web/local ext4 rw 0 0`,
  ];
  expect(disksIn(table.join("\n"), "/data/alloc")).toEqual([["/dev/sda1", "/"]]);
});
