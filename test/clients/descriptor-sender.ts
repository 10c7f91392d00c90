import { spawn, spawnSync } from "node:child_process";
import { createInterface } from "node:readline";

const PROGRAM = `import socket, sys
role, name, answer = sys.argv[1:]
peer = socket.socket(socket.AF_UNIX)
if role == "listen": peer.bind(name); peer.listen()
print("ready")
if role == "listen": peer = peer.accept()[0]
else: peer.connect(name)
try: socket.send_fds(peer, [answer.encode()], [0]); print("sent")
except PermissionError: peer.send(answer.encode()); print("refused")
peer.recv(4096)
`;

/** Returns whether Python is installed and the kernel knows SO_PASSRIGHTS. */
export function canRefuseDescriptors(): boolean {
  return spawnSync("python3", ["-c", "from socket import *; socket(AF_UNIX).setsockopt(1, 83, 0)"]).status === 0;
}

/** Acts as a task in `cwd` that attaches a descriptor to its message. The outcome is "sent" or "refused". */
export async function startDescriptorSender(
  cwd: string,
  role: "listen" | "connect",
  name: string,
  message: string,
): Promise<{ readonly pid: number; readonly outcome: Promise<string> }> {
  const child = spawn("python3", ["-uc", PROGRAM, role, name, message], { cwd, timeout: 30_000 });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  await lines.next();
  return { pid: child.pid as number, outcome: lines.next().then(({ value }) => String(value)) };
}
