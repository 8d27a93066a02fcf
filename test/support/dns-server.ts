/**
 * A DNS server on a loopback address. It serves SRV and A queries from a table, and reports all other names as missing.
 */
import { createSocket } from "node:dgram";

export interface SrvRecord {
  readonly name: string;
  readonly target: string;
  readonly port: number;
}

export interface AddressRecord {
  readonly name: string;
  /** IPv4. */
  readonly address: string;
}

type DnsRecord = SrvRecord | AddressRecord;

export interface DnsServer {
  readonly port: number;
  close(): Promise<void>;
}

const A = 1;
const SRV = 33;
const NAME_ERROR = 3;
const HEADER_BYTES = 12;

/** Rejects if the address cannot be bound. Port 53 requires privileges. */
export async function startDnsServer(address: string, records: readonly DnsRecord[], port = 53): Promise<DnsServer> {
  const socket = createSocket("udp4");
  await new Promise<void>((resolve, reject) => {
    socket.once("error", reject);
    socket.bind(port, address, resolve);
  });
  socket.on("message", (question, from) => socket.send(answer(question, records), from.port, from.address));
  return { port: socket.address().port, close: () => new Promise((resolve) => socket.close(() => resolve())) };
}

/**
 * Header (id, flags, four counts), the question as it came, then answers: name, type, class, time to live, length, and
 * an address or priority, weight, port, target (RFC 1035 section 4.1, RFC 2782).
 */
function answer(question: Uint8Array, records: readonly DnsRecord[]): Uint8Array {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = question[at]!; length > 0; length = question[at]!) {
    labels.push(Buffer.from(question.subarray(at + 1, at + 1 + length)).toString("latin1"));
    at += 1 + length;
  }
  const name = labels.join(".").toLowerCase();
  const type = (question[at + 1]! << 8) | question[at + 2]!;
  const questionEnd = at + 5;
  const found = records.filter((record) => record.name === name && type === ("address" in record ? A : SRV));
  const answers = found.map((record) => {
    const data =
      "address" in record
        ? Buffer.from(record.address.split(".").map(Number))
        : Buffer.concat([uint16(10), uint16(10), uint16(record.port), encodedName(record.target)]);
    const pointerToQuestion = uint16(0xc000 | HEADER_BYTES);
    return Buffer.concat([
      pointerToQuestion,
      uint16(type),
      uint16(1),
      uint16(0),
      uint16(60),
      uint16(data.length),
      data,
    ]);
  });
  // Flags: response, recursion desired, recursion available.
  const flags = uint16(0x8180 | (found.length === 0 ? NAME_ERROR : 0));
  const counts = [1, found.length, 0, 0].map(uint16);
  return Buffer.concat([
    question.subarray(0, 2),
    flags,
    ...counts,
    question.subarray(HEADER_BYTES, questionEnd),
    ...answers,
  ]);
}

function uint16(value: number): Buffer {
  return Buffer.from([value >> 8, value & 0xff]);
}

function encodedName(name: string): Buffer {
  const labels = name
    .split(".")
    .map((label) => Buffer.concat([Buffer.from([label.length]), Buffer.from(label, "latin1")]));
  return Buffer.concat([...labels, Buffer.from([0])]);
}
