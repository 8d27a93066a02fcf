import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach } from "node:test";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { hostUrl } from "../../src/base/go/go-url.ts";
import type { LogFields, Logger } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { NodeRandom } from "../../src/base/io/node/random.ts";
import type { ServerConfig, TlsConfig } from "../../src/etcd/member/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { listenAll } from "../../src/start/listeners/listeners.ts";
import { Transport } from "../../src/wire/server/transport.ts";
import type { ServerTls } from "../../src/wire/tls/server-tls.ts";
import { CertificateAuthority, type TestCertificate } from "./certificate-authority.ts";
import { recordingLogger } from "./collected-log.ts";

export const folder: string = mkdtempSync(join(tmpdir(), "server-tls-"));
export const authority: CertificateAuthority = new CertificateAuthority("the CA");
export const stranger: CertificateAuthority = new CertificateAuthority("another CA");
export const server: TestCertificate = authority.issue({ commonName: "server" });
export const transports: Transport[] = [];
export const logged: string[] = [];
const note = (message: string, fields?: LogFields): void => {
  logged.push(`${message} ${JSON.stringify(fields)}`);
};
export const logger: Logger = recordingLogger(note);
export const platform: { clock: NodeClock; random: NodeRandom; logger: Logger } = {
  clock: new NodeClock(),
  random: new NodeRandom(),
  logger,
};
let files = 0;

afterEach(async () => {
  for (const transport of transports.splice(0)) {
    transport.destroy();
    await transport.close(100);
  }
  logged.length = 0;
});
after(() => rmSync(folder, { recursive: true }));

export function write(content: string | Uint8Array, name = `file-${files++}`): string {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
}

export const SERVER_FILES: Pick<TlsConfig, "certFile" | "keyFile" | "trustedCaFile"> = {
  certFile: write(server.cert),
  keyFile: write(server.key),
  trustedCaFile: write(authority.cert),
};

export function configOf(tls: Partial<TlsConfig>, more: Partial<ServerConfig> = {}): ServerConfig {
  const base = DEFAULT_SERVER_CONFIG.clientTls;
  const peer = { ...base, ...tls };
  const urls = [hostUrl("https", "127.0.0.1:0")];
  return {
    ...DEFAULT_SERVER_CONFIG,
    ...{ listenPeerUrls: urls, listenClientUrls: urls, clientTls: peer, peerTls: peer },
    ...more,
  };
}

export async function serve(
  tls: ServerTls,
  which: "client" | "peer" | "metrics" = "client",
  schemes: readonly string[] = ["https"],
): Promise<number> {
  const transport = new Transport({
    clock: platform.clock,
    logger,
    http: (exchange) => exchange.respond(200, {}, exchange.connection.tls?.peerCommonName || "nobody"),
  });
  transports.push(transport);
  const [bound] = await listenAll(
    transport,
    schemes.map((scheme) => hostUrl(scheme, "127.0.0.1:0")),
    tls[which],
    { reusePort: false },
  );
  return bound!.port;
}

export const own = (certificate: TestCertificate): ConnectionOptions => ({
  cert: certificate.cert,
  key: certificate.key,
});

/** One request over TLS: the status line and body, or undefined when the connection was refused. */
export async function ask(port: number, options: ConnectionOptions = {}): Promise<string | undefined> {
  const socket = connectTls({ host: "127.0.0.1", port, ca: authority.cert, ...options });
  socket.on("error", () => {});
  socket.write("GET / HTTP/1.0\r\n\r\n");
  let text = "";
  socket.on("data", (piece) => {
    text += piece;
  });
  await new Promise((resolve) => socket.on("close", resolve));
  return text === "" ? undefined : text.slice(text.indexOf("\r\n\r\n") + 4);
}
