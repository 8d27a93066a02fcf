/** --join into a cluster with client certificates, peer TLS and users, led by etcd or by etcd-ts. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { until } from "../support/until.ts";
import { ProcessCluster, type ProcessMember } from "./process-cluster.ts";
import { missing } from "./reference.ts";

const LIMIT_MS = 120_000;
const https = (url: string): string => url.replace("http:", "https:");

describe("--join with TLS and users", { concurrency: true, skip: missing("etcd") }, () => {
  for (const kind of ["real", "ours"] as const) {
    test(`bad credentials are named, and good ones join (leader: ${kind})`, async (t) => {
      let flags: string[] = [];
      const cluster = ProcessCluster.empty({ flagsOf: () => flags });
      t.after(() => cluster.close());
      const file = (name: string, text: string): string => {
        writeFileSync(join(cluster.folder, name), text);
        return join(cluster.folder, name);
      };
      const authority = new CertificateAuthority("test");
      const { cert, key } = authority.issue({ commonName: "member" });
      const tls = [
        `cert-file=${file("cert", cert)}`,
        `key-file=${file("key", key)}`,
        `trusted-ca-file=${file("ca", authority.cert)}`,
        "client-cert-auth",
      ];
      const start = (member: ProcessMember, ...further: string[]): void => {
        const peerUrl = https(member.address.peerUrl);
        flags = [
          ...tls.flatMap((flag) => [`--${flag}`, `--peer-${flag}`]),
          ...["listen", "advertise"].map((flag) => `--${flag}-client-urls=${https(member.url)}`),
          ...["listen", "initial-advertise"].map((flag) => `--${flag}-peer-urls=${peerUrl}`),
          `--initial-cluster=${member.name}=${peerUrl}`,
          ...further,
        ];
        cluster.spawn(member, "new");
      };
      const leader = await cluster.plan(kind);
      const joiner = await cluster.plan("ours");
      const logs = (member: ProcessMember, text: string): Promise<void> =>
        until(() => cluster.log(member).includes(text), text, LIMIT_MS);
      const joinFlag = `--join=${https(leader.url)}`;
      const refused = async (reason: RegExp, ...further: string[]): Promise<void> => {
        start(joiner, joinFlag, ...further);
        await until(() => joiner.unexpectedEnd === "1", "the joiner exits", LIMIT_MS);
        assert.match(cluster.log(joiner).split("--- starts").at(-1)!, reason);
      };
      start(leader);
      await logs(leader, "serving client traffic securely");
      const root = authority.issue({ commonName: "root" });
      await using client = new EtcdClient({
        endpoints: https(leader.url),
        tls: { ca: authority.cert, cert: root.cert, key: root.key },
        timeoutMs: LIMIT_MS,
      });
      await client.auth.addUser("root", "sécret");
      await client.auth.grantRole("root", "root");
      await client.auth.enable();

      const login = (text: string): string[] => ["--join-user=root", `--join-password-file=${file("password", text)}`];
      await refused(/give a user with the root role/);
      await refused(/invalid user ID or password/, ...login("wrong"));
      assert.equal((await client.cluster.list()).members.length, 1);

      start(joiner, joinFlag, ...login("\ufeffsécret\r\n"));
      await until(() => cluster.log(joiner).includes("published local member"), "it is a learner", LIMIT_MS);
      await cluster.stop(joiner, "SIGKILL");
      rmSync(joiner.dataDir, { recursive: true });
      const certificate = [`--join-cert=${file("root-cert", root.cert)}`, `--join-key=${file("root-key", root.key)}`];
      await refused(/"command":"etcd [^"]* --join-replace"/, ...certificate);

      start(joiner, joinFlag, "--join-replace", ...login("sécret"));
      await logs(joiner, "ready to serve client requests");
      const { members } = await client.cluster.list({ linearizable: true });
      assert.deepEqual(
        members.map(({ isLearner }) => isLearner),
        [false, false],
      );
      assert.doesNotMatch(cluster.log(joiner), /sécret/);
    });
  }
});
