/**
 * Random chains of certificates, judged by our second opinion and by Go's crypto/x509. `SEED` repeats a run, `CHAINS`
 * sets its length.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { newEcKey } from "../../src/wire/tls/ec-key.ts";
import { goTrust } from "../../src/wire/tls/go-trust.ts";
import {
  authorityKeyId,
  basicConstraints,
  extendedKeyUsage,
  FOR_LOCALHOST,
  keyUsage,
  OddCertificate,
  ONLY_ELSEWHERE,
  offered,
  subjectKeyId,
  UNKNOWN_CRITICAL,
} from "../support/odd-certificates.ts";
import { Prng } from "../support/prng.ts";
import { freshSeed } from "../support/seed.ts";
import { absent, repository, run } from "./reference.ts";

const SEED = freshSeed();
const CHAINS = Number(process.env["CHAINS"] ?? 3000);
/**
 * This error is no verdict: Go loops on an extra self-signed certificate with the leaf's name and key, and misses a
 * valid path (seed 499387).
 */
const GAVE_UP = "signature check attempts limit reached";
/** So few names that names and keys collide by chance. */
const NAMES = ["a", "b", "c", "d"];
const KEYS = Array.from({ length: 8 }, () => newEcKey("P-256"));

function drawExtensions(random: Prng, isLeaf: boolean): Uint8Array[] | null {
  if (random.chance(0.05)) return null;
  const isAuthority = random.chance(isLeaf ? 0.1 : 0.95);
  const pathLength = isAuthority && random.chance(0.3) ? random.integer(3) : undefined;
  const drawn: [number, Uint8Array][] = [
    [0.95, basicConstraints(isAuthority, pathLength)],
    [0.4, keyUsage(random.chance(isLeaf ? 0.1 : 0.9) ? "keyCertSign" : "dataEncipherment")],
    [0.2, extendedKeyUsage(random.pick(["client", "any", "server"]), random.pick(["client", "mail"]))],
    [0.3, subjectKeyId(random.integer(2))],
    [0.3, authorityKeyId(random.integer(2))],
    [isLeaf ? 1 : 0, FOR_LOCALHOST],
    [0.02, ONLY_ELSEWHERE],
    [0.02, UNKNOWN_CRITICAL],
  ];
  return drawn.filter(([probability]) => random.chance(probability)).map(([, extension]) => extension);
}

/** A root, up to three authorities and a leaf, each of which may have a flaw, be forged, be missing or be trusted. */
function drawChain(random: Prng): { roots: OddCertificate[]; chain: OddCertificate[] } {
  const line: OddCertificate[] = [];
  for (let left = random.integer(5); left >= 0; left--) {
    const forger = { name: line[0]?.name ?? "a", privateKey: random.pick(KEYS) };
    const options = {
      issuer: random.chance(0.03) ? forger : line[0],
      extensions: drawExtensions(random, left === 0),
      privateKey: random.pick(KEYS),
      days: random.chance(0.03) ? random.pick([[-9, -1] as const, [1, 9] as const]) : undefined,
      digest: random.chance(0.03) ? ("sha1" as const) : undefined,
    };
    line.unshift(new OddCertificate(random.pick(NAMES), options));
  }
  const roots = line.filter((_, at) => random.chance(at === line.length - 1 ? 0.9 : 0.1));
  return { roots, chain: line.filter((_, at) => at === 0 || random.chance(0.95)) };
}

test(`nothing is trusted that Go refuses, and nearly all that it trusts (seed ${SEED})`, {
  skip: absent("go"),
}, (t) => {
  const random = new Prng(SEED);
  const cases = Array.from({ length: CHAINS }, () => drawChain(random));
  const base64 = (list: OddCertificate[]): string[] => list.map(({ raw }) => Buffer.from(raw).toString("base64"));
  const lines = cases.map(({ roots, chain }) => JSON.stringify({ roots: base64(roots), chain: base64(chain) }));
  const ran = run(["go", "run", "-C", join(repository, "test/real/go/trust"), "."], { input: lines.join("\n") });
  const theirs = ran.stdout.trim().split("\n");
  assert.equal(theirs.length, CHAINS, ran.stderr);
  let trusted = 0;
  let unjudged = 0;
  for (const [at, { roots, chain }] of cases.entries()) {
    const opinion = goTrust(
      roots.map(({ cert }) => cert),
      "client",
      { wallNow: Date.now },
    );
    if (!opinion(offered(chain))) continue;
    trusted++;
    if (theirs[at]!.includes(GAVE_UP)) unjudged++;
    else assert.equal(theirs[at], "true", lines[at]);
  }
  assert.ok(unjudged <= Math.ceil(CHAINS / 1000), `Go gave up on ${unjudged} chains that we trust`);
  const trustedByGo = theirs.filter((verdict) => verdict === "true").length;
  t.diagnostic(`of ${CHAINS} chains Go trusts ${trustedByGo}, and we ${trusted}`);
  assert.ok(trustedByGo > CHAINS / 4 && trusted > 0.9 * trustedByGo);
});
