/** Stands in for systemd's notification socket. In Python, since Node has no Unix datagram sockets. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

const PROGRAM = `
import os, socket, struct, sys
address = sys.argv[1]
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listener.bind("\\0" + address[1:] if address[0] == "@" else address)
if address[0] != "@": os.chmod(address, 0o777)
print("bound")
text, [(_, _, sender)], _, _ = listener.recvmsg(4096, socket.CMSG_SPACE(12))
print(struct.unpack("iII", sender)[0], text.decode())
`;

export interface NotifySocket extends Disposable {
  /** Resolves to the first message, as `PID TEXT`. */
  readonly heard: Promise<string>;
}

export async function notifySocket(address: string): Promise<NotifySocket> {
  const child = spawn("python3", ["-uc", PROGRAM, address], { stdio: ["ignore", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  await lines.next();
  return { heard: lines.next().then(({ value }) => String(value)), [Symbol.dispose]: () => void child.kill() };
}
