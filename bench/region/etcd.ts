import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { freeTcpPorts, until } from "#test/support";
import { withDataFolder } from "../data-folder.ts";

const MEMBERS = 3;

export interface Etcd {
  readonly leaderUrl: string;
  readonly pids: readonly number[];
}

/** Returns undefined if etcd is not installed. */
export function etcdVersion(): string | undefined {
  return /Version: (\S+)/.exec(String(spawnSync("etcd", ["--version"]).stdout))?.[1];
}

/** Runs `work` with an etcd cluster of three members, which have their default settings. */
export function withEtcd<T>(work: (etcd: Etcd) => Promise<T>): Promise<T> {
  return withDataFolder(async (folder) => {
    const clientUrls = (await freeTcpPorts(2 * MEMBERS)).map((port) => `http://127.0.0.1:${port}`);
    const peerUrls = clientUrls.splice(MEMBERS);
    const members = clientUrls.map((url, number) => startMember(folder, number, url, peerUrls));
    const exits = members.map((member) => once(member, "exit"));
    try {
      const leaderUrl = await until("a leader of etcd", () => leaderAmong(clientUrls).catch(() => undefined));
      return await work({ leaderUrl, pids: members.map(({ pid }) => pid as number) });
    } finally {
      for (const member of members) member.kill("SIGKILL");
      await Promise.all(exits);
    }
  });
}

function startMember(folder: string, number: number, clientUrl: string, peerUrls: readonly string[]): ChildProcess {
  const args = [
    `--name=member-${number}`,
    `--data-dir=${join(folder, `member-${number}`)}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrls[number]}`,
    `--initial-advertise-peer-urls=${peerUrls[number]}`,
    `--initial-cluster=${peerUrls.map((url, other) => `member-${other}=${url}`).join()}`,
    // Warnings are turned off, because under this load etcd would waste time logging every request over 100 ms.
    "--logger=zap",
    "--log-level=error",
  ];
  return spawn("etcd", args, { stdio: "ignore" });
}

async function leaderAmong(urls: readonly string[]): Promise<string | undefined> {
  for (const url of urls) {
    const answer = await fetch(`${url}/v3/maintenance/status`, { method: "POST", body: "{}" });
    const { header, leader } = (await answer.json()) as { header: { member_id: string }; leader: string };
    if (header.member_id === leader) return url;
  }
  return undefined;
}

export async function keyCount({ leaderUrl }: Etcd): Promise<number> {
  const body = JSON.stringify({ key: btoa("\0"), range_end: btoa("\0"), count_only: true });
  const answer = await fetch(`${leaderUrl}/v3/kv/range`, { method: "POST", body });
  return Number(((await answer.json()) as { count: string }).count);
}
