import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import {
  basicConstraints,
  extendedKeyUsage,
  extension,
  FOR_LOCALHOST,
  keyUsage,
  OddCertificate,
  ONLY_ELSEWHERE,
  offered,
} from "../../../test/support/odd-certificates.ts";
import { configOf, platform, SERVER_FILES, write } from "../../../test/support/tls-listeners.ts";
import { ChainTrial } from "./chain-trial.ts";
import { SecondOpinionPolicy } from "./second-opinion-policy.ts";
import { prepareTls } from "./server-tls.ts";
import { trustAnchor } from "./trust-anchor.ts";

const CA = [basicConstraints(true)];
const root = new OddCertificate("root", { extensions: CA });
const middle = new OddCertificate("middle", { issuer: root, extensions: CA });
const constrained = new OddCertificate("constrained", { extensions: [...CA, ONLY_ELSEWHERE] });
const leaf = (options: ConstructorParameters<typeof OddCertificate>[1]): OddCertificate =>
  new OddCertificate("leaf", { issuer: root, ...options });

for (const hasSecondOpinion of [true, false])
  test(`a chain is judged without its key, second opinion ${hasSecondOpinion}`, async () => {
    const config = configOf({ ...SERVER_FILES, trustedCaFile: write(root.cert + constrained.cert) });
    const secondOpinions = new SecondOpinionPolicy(hasSecondOpinion, platform.logger);
    const trial = new ChainTrial(prepareTls(config, { ...platform, secondOpinions }).client!);
    const verdict = async (...chain: OddCertificate[]): Promise<string> =>
      (await trial.rejection(offered(chain))) ?? "accepted";
    assert.equal(await verdict(leaf({})), "accepted");
    assert.equal(await verdict(leaf({ issuer: middle }), middle), "accepted");
    const large = extension("1.2.3.4", new Uint8Array(20_000));
    assert.equal(await verdict(leaf({ extensions: [large] })), "accepted", "a chain that needs two records");
    assert.equal(await verdict(leaf({ issuer: constrained })), "accepted", "only OpenSSL reads name constraints");
    assert.match(await verdict(leaf({ issuer: constrained, extensions: [FOR_LOCALHOST] })), /failed to verify/);
    assert.match(await verdict(leaf({ issuer: middle })), /unknown authority/);
    assert.match(await verdict(leaf({ days: [-9, -1] })), /CERT_HAS_EXPIRED/);
    assert.match(await verdict(leaf({ days: [1, 9] })), /CERT_NOT_YET_VALID/);
    assert.match(await verdict(leaf({ extensions: [extendedKeyUsage("server")] })), /incompatible key usage/);
    const onlyGo = await verdict(leaf({ extensions: [keyUsage("dataEncipherment")] }));
    assert.match(onlyGo, hasSecondOpinion ? /^accepted$/ : /incompatible key usage/);
  });

test("trustAnchor() follows intermediates, and prefers the renewal of a CA to its old certificate", () => {
  const renewed = new OddCertificate("root", { extensions: CA, privateKey: root.privateKey, days: [-1, 99] });
  const namesake = new OddCertificate("root", { extensions: CA, days: [-1, 999] });
  const anchor = (chain: OddCertificate[], ...file: OddCertificate[]): number => {
    const parsed = file.map(({ raw }) => new X509Certificate(raw));
    return parsed.indexOf(trustAnchor(offered(chain), parsed, Date.now())!);
  };
  assert.equal(anchor([leaf({ issuer: middle }), middle], namesake, root), 1);
  assert.equal(anchor([leaf({ issuer: middle })], root), -1);
  assert.equal(anchor([leaf({})], root, renewed, namesake), 1);
});
