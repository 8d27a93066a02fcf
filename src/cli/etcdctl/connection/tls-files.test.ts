/** Tests which servers etcdctl trusts with the TLS files that it was given. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { connect, createServer } from "node:tls";
import { CertificateAuthority, type TestCertificate } from "../../../../test/support/certificate-authority.ts";
import { echoTransport } from "../../../../test/support/echo-transport.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { GrpcChannel } from "../../../wire/client/grpc-channel.ts";
import { commonName } from "../../../wire/format/subject-name.ts";
import { tlsFromFlags, tlsWithoutFlags } from "./tls-files.ts";

const folder = mkdtempSync(join(tmpdir(), "tls-files-"));
after(() => rmSync(folder, { recursive: true }));

/** Resolves to the reason why the server is not trusted, or to undefined if it is. */
async function refusal(server: TestCertificate, authority: CertificateAuthority): Promise<string | undefined> {
  const cacert = join(folder, "ca.pem");
  writeFileSync(cacert, authority.cert);
  const flags = { cert: "", key: "", cacert, serverName: "", insecureTransport: true, insecureSkipVerify: false };
  const listener = createServer({ cert: server.cert, key: server.key }, (socket) => socket.end());
  listener.on("tlsClientError", () => {});
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const { port } = listener.address() as AddressInfo;
  const socket = connect({ ...tlsFromFlags(flags), host: "127.0.0.1", port, servername: "localhost" });
  const reason = await new Promise<string | undefined>((resolve) => {
    socket.once("secureConnect", () => resolve(undefined));
    socket.once("error", (error) => resolve(error.message));
  });
  socket.destroy();
  listener.close();
  return reason;
}

test("an intermediate CA is trusted without its root", async () => {
  const root = new CertificateAuthority("root");
  const intermediate = new CertificateAuthority("intermediate", root);
  assert.equal(await refusal(intermediate.issue(), intermediate), undefined);
  assert.notEqual(await refusal(root.issue(), intermediate), undefined);
});

test("a server's common name is not used for verification", async () => {
  const root = new CertificateAuthority("root");
  const named = await refusal(root.issue({ commonName: "localhost", hosts: [] }), root);
  assert.equal(named, "x509: certificate is not valid for any names, but wanted to match localhost");
  const addressed = await refusal(root.issue({ commonName: "localhost", hosts: ["127.0.0.1"] }), root);
  assert.equal(addressed, named);
});

test("a key file given as the CA file is rejected with the file's name", () => {
  const cacert = join(folder, "key.pem");
  writeFileSync(cacert, new CertificateAuthority("root").issue().key);
  const flags = { cert: "", key: "", cacert, serverName: "", insecureTransport: true, insecureSkipVerify: false };
  assert.throws(() => tlsFromFlags(flags), { message: `${cacert} holds no PEM certificate` });
});

test("a server on a Unix socket is verified against the socket's file name without a port, as in Go", async (t) => {
  const root = new CertificateAuthority("root");
  const cacert = join(folder, "ca.pem");
  writeFileSync(cacert, root.cert);
  const flags = { cert: "", key: "", cacert, serverName: "", insecureTransport: true, insecureSkipVerify: false };
  const { cert, key } = root.issue({ hosts: ["etcd.sock", "member", "127.0.0.1"] });
  const dial = async (name: string): Promise<void> => {
    const address = { socketPath: join(folder, name) };
    const { transport } = await echoTransport({}, { material: () => ({ cert, key }) }, address);
    t.after(() => transport.destroy());
    (await GrpcChannel.dial({ clock: new NodeClock(), address, tls: tlsFromFlags(flags) })).close();
  };
  for (const name of ["etcd.sock", "member:2379", "127.0.0.1:2379"]) await dial(name);
  await assert.rejects(dial("other.sock"), /not other\.sock/);
});

test("the system's CAs are read and parsed once for all connections", () => {
  const { secureContext } = tlsWithoutFlags();
  assert.notEqual(secureContext, undefined);
  assert.equal(tlsWithoutFlags().secureContext, secureContext);
});

test("a renewed certificate is presented on the next connection once its key is also there, as in Go", async (t) => {
  const root = new CertificateAuthority("root");
  const write = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const [old, renewed] = [root.issue({ commonName: "old" }), root.issue({ commonName: "renewed" })];
  const files = {
    cert: write("cert.pem", old.cert),
    key: write("key.pem", old.key),
    cacert: write("ca.pem", root.cert),
  };
  const tls = tlsFromFlags({ ...files, serverName: "", insecureTransport: true, insecureSkipVerify: false });
  const { cert, key } = root.issue();
  const shown: (string | undefined)[] = [];
  const { transport, port } = await echoTransport(
    {},
    {
      material: () => ({ cert, key, ca: root.cert }),
      requestCert: true,
      verifyPeer: (chain) => void shown.push(chain && commonName(chain.raw)),
    },
  );
  t.after(() => transport.destroy());
  const dial = async (): Promise<void> =>
    (await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "localhost", port }, tls })).close();
  await dial();
  write("cert.pem", renewed.cert);
  await dial();
  write("key.pem", renewed.key);
  await dial();
  assert.deepEqual(shown, ["old", "old", "renewed"]);
});
