/**
 * Tells whether a listener would accept a client's certificate chain, without that client and its key. The verifiers
 * are those of a real handshake: OpenSSL, the second opinion (ADR 0048), and `ListenerTls.verifyPeer`.
 *
 * Node offers OpenSSL's verifier only inside a handshake. In TLS 1.2, a client sends its chain unencrypted, and the
 * server verifies it before the client proves that it has the key (RFC 5246, section 7.3). So a server in memory is
 * given the first two messages of a client, and is then discarded:
 *
 * ```
 * record      = type 22 (1), version 0x0303 (2), length (2), fragment of at most 16 KiB
 * Certificate = type 11 (1), length (3), length of the list (3), { length (3), DER }...
 * ```
 */
import { X509Certificate } from "node:crypto";
import { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connect, createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import { verifierOf } from "../socket/node-internals.ts";
import { PeerChain } from "../socket/peer-chain.ts";
import type { OfferedChain } from "../socket/second-opinion.ts";
import type { ListenerTls, TlsMaterial } from "../socket/tls-context.ts";
import { tlsErrorText } from "../socket/tls-error-text.ts";

const FRAGMENT_BYTES_MAX = 1 << 14;

export class ChainTrial {
  readonly #tls: ListenerTls;
  readonly #material: TlsMaterial;
  #context: SecureContext | undefined;
  #hello: Promise<Buffer> | undefined;

  /** `tls` must serve no listener, because it remembers its verdicts, and must not check the client's address. */
  constructor(tls: ListenerTls) {
    this.#tls = tls;
    this.#material = tls.material();
  }

  /** Resolves to the reason that the listener would log, or to undefined if it would accept the chain. */
  async rejection(offered: OfferedChain): Promise<string | undefined> {
    if (this.#tls.requestCert !== true) return undefined;
    // Either verifier may accept a chain, so the cheaper one goes first.
    const untrusted = this.#material.secondOpinion?.(offered) === true ? undefined : await this.#askOpenssl(offered);
    return untrusted ?? (await this.#tls.verifyPeer?.(new DetachedChain(offered), ""));
  }

  async #askOpenssl(offered: OfferedChain): Promise<string | undefined> {
    const message = certificateRecords([offered, ...offered.issuers()].map(({ raw }) => raw));
    const { ciphers: _, ...material } = this.#material;
    this.#context ??= createSecureContext({ ...material, minVersion: "TLSv1.2", maxVersion: "TLSv1.2" });
    const hello = await (this.#hello ??= clientHello());
    const { wire, firstWrite } = memoryWire();
    const options = { isServer: true, secureContext: this.#context, requestCert: true, rejectUnauthorized: false };
    const server = new TLSSocket(wire, options);
    const failed = new Promise<Error>((resolve) => server.on("error", resolve));
    try {
      wire.push(Buffer.concat([hello, message]));
      const failure = await Promise.race([failed, firstWrite.then(() => nextTurn(undefined))]);
      if (failure !== undefined) return tlsErrorText(failure);
      // Without a verified certificate, `verifyError` reports an unknown issuer, so no failure passes for a success.
      const verifier = verifierOf(server);
      if (verifier?.verifyError === undefined) throw new Error("this version of Node.js hides OpenSSL's verdict");
      const error = verifier.verifyError();
      return error ? tlsErrorText(error) : undefined;
    } finally {
      server.destroy();
    }
  }
}

/** A chain that belongs to no socket. */
class DetachedChain extends PeerChain {
  readonly #offered: OfferedChain;

  constructor(offered: OfferedChain) {
    super(offered.raw, () => undefined);
    this.#offered = offered;
  }

  override issuers(): readonly X509Certificate[] {
    return this.#offered.issuers().map(({ raw }) => new X509Certificate(raw));
  }
}

function memoryWire(): { wire: Duplex; firstWrite: Promise<Buffer> } {
  const { promise: firstWrite, resolve } = Promise.withResolvers<Buffer>();
  const wire = new Duplex({
    read: () => undefined,
    write(chunk: Buffer, _encoding, done) {
      resolve(Buffer.from(chunk));
      done();
    },
  });
  return { wire, firstWrite };
}

function clientHello(): Promise<Buffer> {
  const { wire, firstWrite } = memoryWire();
  const client = connect({ socket: wire, minVersion: "TLSv1.2", maxVersion: "TLSv1.2", ca: [""] });
  const failed = new Promise<never>((_, reject) => client.on("error", reject));
  return Promise.race([firstWrite, failed]).finally(() => client.destroy());
}

function certificateRecords(chain: readonly Uint8Array[]): Buffer {
  const message = Buffer.concat([
    Uint8Array.of(11),
    sized(3, sized(3, Buffer.concat(chain.map((der) => sized(3, der))))),
  ]);
  const records: Uint8Array[] = [];
  for (let at = 0; at < message.length; at += FRAGMENT_BYTES_MAX)
    records.push(Uint8Array.of(22, 3, 3), sized(2, message.subarray(at, at + FRAGMENT_BYTES_MAX)));
  return Buffer.concat(records);
}

function sized(lengthBytes: number, body: Uint8Array): Buffer {
  const length = Buffer.alloc(lengthBytes);
  length.writeUIntBE(body.length, 0, lengthBytes);
  return Buffer.concat([length, body]);
}
