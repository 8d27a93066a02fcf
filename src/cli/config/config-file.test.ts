/** Configuration file cases that etcd's recorded output (test/cli/flag-golden.test.ts) does not cover. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { draftFromFile } from "./config-file.ts";
import { yamlText } from "./yaml-document.ts";

test("draftFromFile() reads only the first of several YAML documents", () => {
  const read = draftFromFile("---\nname: first\n---\nname: second\n");
  assert.equal(read.kind, "ok");
  if (read.kind === "ok") assert.equal(read.draft.name, "first");
});

test("draftFromFile() accepts integers in any notation, and reads dates and times as strings", () => {
  const read = draftFromFile(
    "quota-backend-bytes: 8e9\nelection-timeout: 1500.0\nname: 12:30\ninitial-cluster-token: 2026-12-21\n",
  );
  assert.equal(read.kind, "ok");
  if (read.kind !== "ok") return;
  const { quotaBackendBytes, electionTimeoutMs, name, initialClusterToken } = read.draft;
  assert.deepEqual(
    [quotaBackendBytes, electionTimeoutMs, name, initialClusterToken],
    [8e9, 1500, "12:30", "2026-12-21"],
  );
});

test("draftFromFile() reads a value with no digit before its exponent as a string", () => {
  for (const name of ["e1", "E02", "e-1", ".", ".e1"]) {
    const read = draftFromFile(`name: ${name}\nelection-timeout: .15e4\n`);
    assert.deepEqual(read.kind === "ok" ? [read.draft.name, read.draft.electionTimeoutMs] : read, [name, 1500]);
  }
});

test("draftFromFile() reports the line of a tab or of other invalid YAML", () => {
  const reasons = {
    "name: x\n\tdata-dir: d\n": "line 2: found a tab character that violates indentation",
    "name: x\nlog-outputs:\n\t- stderr\n": "line 3: found character that cannot start any token",
    "\tname: x\n": "found character that cannot start any token",
    "name: x\ndata-dir: a: b\n": "line 2: mapping values are not allowed in this context",
    "name: x\ndata-dir d\n": "line 2: Implicit map keys need to be followed by map values",
    "name: *x\n": "unknown anchor 'x' referenced",
  };
  for (const [source, reason] of Object.entries(reasons))
    assert.deepEqual(draftFromFile(source), {
      kind: "refused",
      reason: `error converting YAML to JSON: yaml: ${reason}`,
    });
});

test("configuration files saved by Windows or classic Mac OS are read correctly", () => {
  const nameOf = (source: string): unknown => {
    const read = draftFromFile(source);
    return read.kind === "ok" ? [read.draft.name, read.draft.electionTimeoutMs] : read;
  };
  const text = "# a comment\nname: größer\nelection-timeout: 1500\n";
  for (const lineEnd of ["\r\n", "\r"]) assert.deepEqual(nameOf(text.replaceAll("\n", lineEnd)), ["größer", 1500]);
  const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
  for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16, Buffer.from(utf16).swap16()]) {
    const decoded = yamlText(bytes);
    assert.ok(decoded.ok);
    assert.deepEqual(nameOf(decoded.text), ["größer", 1500]);
  }
  assert.deepEqual(yamlText(Buffer.from(text, "latin1")), {
    ok: false,
    reason: "error converting YAML to JSON: yaml: line 2: the text is not UTF-8",
  });
});

test("draftFromFile() accepts revocation lists and allowed names under their Go field names", () => {
  const peer = "PeerTLSInfo: {CRLFile: p.crl, AllowedCN: member}\n";
  const read = draftFromFile(`ClientTLSInfo: {CRLFile: c.crl, AllowedHostname: app}\n${peer}`);
  assert.ok(read.kind === "ok");
  const { clientTls, peerTls } = read.draft;
  assert.deepEqual([clientTls.crlFile, clientTls.allowedHostnames], ["c.crl", ["app"]]);
  assert.deepEqual([peerTls.crlFile, peerTls.allowedCNs], ["p.crl", ["member"]]);
  assert.deepEqual(draftFromFile(`${peer}peer-transport-security: {allowed-cn: [other]}\n`), {
    kind: "refused",
    reason: "AllowedCN and AllowedCNs are mutually exclusive",
  });
});

test("draftFromFile() rejects control characters, such as NUL bytes at the end of a file", () => {
  for (const end of ["# TLS\0\0\0\0", "data-dir: /var/lib\0\0\0\0", "data-dir: d\x1a", "data-dir: d\x7f\n"])
    assert.deepEqual(draftFromFile(`name:\tx\r\n${end}`), {
      kind: "refused",
      reason: "error converting YAML to JSON: yaml: line 2: control characters are not allowed",
    });
});

test("draftFromFile() rejects a YAML merge of a value that is not a map", () => {
  for (const source of ["<<: *misspelt\n", "<<: defaults\n", "<<:\n", "<<: [1]\n"])
    assert.deepEqual(draftFromFile(source), {
      kind: "refused",
      reason: "error converting YAML to JSON: yaml: map merge requires map or sequence of maps as the value",
    });
});

test("draftFromFile() reads a number that overflows a double as a string", () => {
  for (const token of ["12e3456", "-12e3456", "12e+3456", "1.5E3456"]) {
    const read = draftFromFile(`initial-cluster-token: ${token}\n`);
    assert.deepEqual(read.kind === "ok" ? read.draft.initialClusterToken : read, token);
  }
});

test("draftFromFile() adds no line break to a block scalar that ends the file without one", () => {
  const dataDirs = {
    "data-dir: >\n  /var/lib/etcd": "/var/lib/etcd",
    "data-dir: |\r\n  a\r\n  b ": "a\nb ",
    "data-dir: |-\n  a": "a",
    "data-dir: >\n  a\n": "a\n",
    "data-dir: >\n  a\n  ": "a\n",
    "data-dir: >\n  a\n# the end": "a\n",
    "data-dir: >\n  a\nname: b": "a\n",
  };
  for (const [source, dataDir] of Object.entries(dataDirs)) {
    const read = draftFromFile(source);
    assert.equal(read.kind === "ok" && read.draft.dataDir, dataDir, source);
  }
});

test("draftFromFile() reads Go's octal and hexadecimal numbers, though YAML 1.1 lacks 0o17 and 0X1F", () => {
  for (const [text, value] of Object.entries({ "0o17": 15, "017": 15, "0X1F": 31, "0x1F": 31 })) {
    const read = draftFromFile(`max-wals: ${text}\n`);
    assert.deepEqual(read.kind === "ok" ? read.draft.maxWals : read, value, text);
  }
});

test("draftFromFile() rejects an escaped apostrophe and a comment without a space, which etcd accepts", () => {
  const reasons = { 'name: "\\\'"\n': /Invalid escape sequence/, 'name: "a"#comment\n': /Comments must be separated/ };
  for (const [source, reason] of Object.entries(reasons)) {
    const read = draftFromFile(source);
    assert.match(read.kind === "refused" ? read.reason : read.kind, reason);
  }
});
