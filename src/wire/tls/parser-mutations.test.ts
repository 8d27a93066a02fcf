/** Fuzzes the DER, PEM and CRL parsers: none may throw, and no corrupted certificate may be trusted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fuzzRounds } from "../../../test/support/fuzz-rounds.ts";
import { basicConstraints, FOR_LOCALHOST, OddCertificate, offered } from "../../../test/support/odd-certificates.ts";
import { Prng } from "../../../test/support/prng.ts";
import { freshSeed } from "../../../test/support/seed.ts";
import { DerTag, der, derElementAt, derInteger, derObjectId, derSequence, readDer } from "../format/der.ts";
import { commonName } from "../format/subject-name.ts";
import { derTime } from "./certificate-builder.ts";
import { goTrust } from "./go-trust.ts";
import { missingBlock, normalizeCaLabels, normalizePem, pemBlocks, pemCertificates, pemText } from "./pem-blocks.ts";
import { revokedSerials } from "./revocation-list.ts";

const seed = freshSeed();
const root = new OddCertificate("root", { extensions: [basicConstraints(true)] });
const middle = new OddCertificate("middle", { issuer: root, extensions: [basicConstraints(true)] });
const leaf = new OddCertificate("leaf", { issuer: middle, extensions: [FOR_LOCALHOST] });

function mutateBytes(random: Prng, bytes: Uint8Array): Uint8Array {
  const at = random.integer(bytes.length);
  const inserted = random.pick([
    [],
    [(bytes[at] ?? 0) ^ (1 << random.integer(8))],
    [random.pick([0, 0x0a, 0x1f, 0x2d, 0x30, 0x3a, 0x3d, 0x7f, 0x80, 0x81, 0xff])],
    [0x84, 0xff, 0xff, 0xff, 0xff],
    [...bytes.subarray(random.integer(bytes.length)).subarray(0, 40)],
  ]);
  const removed = random.pick([0, 1, 1, 1, 8, bytes.length]);
  return Buffer.concat([bytes.subarray(0, at), Uint8Array.from(inserted), bytes.subarray(at + removed)]);
}

/** Fixes up the enclosing lengths, so that the mutation gets past the outer checks. */
function mutateDer(random: Prng, bytes: Uint8Array): Uint8Array {
  const elements = readDer(bytes) ?? [];
  if (elements.length === 0 || random.chance(0.15)) return mutateBytes(random, bytes);
  const chosen = random.pick(elements);
  return Buffer.concat(
    elements.map((each) => der(each.tag, each === chosen ? mutateDer(random, each.contents) : each.contents)),
  );
}

/** The keys differ between runs, so a failure also prints its input. */
function forMutants(
  original: Uint8Array,
  mutate: typeof mutateDer,
  rounds: number,
  check: (mutant: Buffer) => void,
): void {
  const random = new Prng(seed);
  for (let round = fuzzRounds(rounds); round > 0; round--) {
    const mutant = Buffer.from(mutate(random, original));
    try {
      check(mutant);
    } catch (cause) {
      throw new Error(`failed for ${mutant.toString("base64")}`, { cause });
    }
  }
}

function assertWithinBounds(bytes: Uint8Array): void {
  const elements = readDer(bytes);
  if (elements === undefined) return;
  let end = bytes.byteOffset;
  for (const { contents } of elements) {
    assert.ok(contents.byteOffset >= end + 2 && contents.byteOffset <= end + 6);
    end = contents.byteOffset + contents.length;
    assertWithinBounds(contents);
  }
  assert.equal(end, bytes.byteOffset + bytes.length);
}

test(`DER elements cover their input exactly, or the input is rejected (SEED=${seed})`, () => {
  forMutants(leaf.raw, mutateDer, 2000, (mutant) => {
    assertWithinBounds(mutant);
    assert.ok(commonName(mutant).length <= mutant.length);
  });
  for (let length = 1; length < leaf.raw.length; length++)
    assert.equal(readDer(leaf.raw.subarray(0, length)), undefined);
});

test(`a chain whose signed bytes were changed is never trusted (SEED=${seed})`, () => {
  const isTrusted = goTrust([root.cert], "client", { wallNow: Date.now });
  assert.ok(isTrusted(offered([leaf, middle])));
  for (const target of [leaf, middle]) {
    const signed = Buffer.from(readDer(readDer(target.raw)![0]!.contents)![0]!.contents);
    forMutants(target.raw, mutateDer, 200, (raw) => {
      const chain = target === leaf ? { raw, issuers: () => [middle] } : { raw: leaf.raw, issuers: () => [{ raw }] };
      assert.ok(!isTrusted(chain) || raw.includes(signed));
    });
  }
});

test(`damaged PEM is reduced to whole blocks, and an intact block before it is kept (SEED=${seed})`, () => {
  forMutants(Buffer.from(leaf.cert + leaf.key), mutateBytes, 1500, (mutant) => {
    const plain = normalizeCaLabels(normalizePem(root.cert + mutant.toString("latin1")));
    assert.equal(normalizePem(plain), plain);
    assert.equal(missingBlock(plain, "certificate"), undefined);
    const blocks = pemBlocks(plain, "CERTIFICATE");
    assert.equal(blocks.length, pemCertificates(plain).length);
    assert.deepEqual(blocks[0], Buffer.from(root.raw));
  });
});

function revocationList(entriesTag: number = DerTag.Sequence): Uint8Array {
  const algorithm = derSequence(derObjectId("1.2.840.10045.4.3.2"));
  const entries = [1, 2, 200].map((serial) => derSequence(derInteger(Uint8Array.of(serial)), derTime(0)));
  const head = [derInteger(Uint8Array.of(1)), algorithm, derSequence(), derTime(0), derTime(0)];
  const signed = derSequence(...head, der(entriesTag, ...entries), der(0xa0, derSequence()));
  return derSequence(signed, algorithm, der(DerTag.BitString, new Uint8Array(9)));
}

test(`a damaged CRL yields serial numbers or is rejected, as DER and as PEM (SEED=${seed})`, () => {
  const list = revocationList();
  assert.deepEqual(revokedSerials(list), new Set(["1", "2", "c8"]));
  const check = (mutant: Buffer): void => {
    for (const serial of revokedSerials(mutant) ?? []) assert.match(serial, /^-?[0-9a-f]+$/);
  };
  forMutants(Buffer.from(pemText("X509 CRL", list)), mutateBytes, 1000, check);
  forMutants(list, mutateDer, 2000, (mutant) => {
    check(mutant);
    // A DER file may end in padding, which a PEM block may not contain.
    const serials = revokedSerials(mutant);
    const unpadded = serials === undefined ? mutant : mutant.subarray(0, derElementAt(mutant, 0)!.end);
    assert.deepEqual(revokedSerials(Buffer.from(pemText("X509 CRL", unpadded))), serials);
  });
});

test("a DER CRL may be followed by padding, but not by a list that was cut off", () => {
  const list = revocationList();
  for (const padding of ["\0", "\r\n"])
    assert.deepEqual(revokedSerials(Buffer.concat([list, Buffer.from(padding)])), new Set(["1", "2", "c8"]));
  for (let length = 1; length < list.length; length++)
    assert.equal(revokedSerials(Buffer.concat([list, list.subarray(0, length)])), undefined, `${length} bytes`);
});

test("a CRL whose entries have a damaged tag is rejected, not treated as empty", () => {
  for (let tag = 0; tag < 256; tag++)
    if (tag !== DerTag.Sequence) assert.equal(revokedSerials(revocationList(tag)), undefined, `tag ${tag}`);
});
