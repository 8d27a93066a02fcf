/** Encryption keys as an API server's configuration file has them, and values that are sealed with them. */
import { createHash } from "node:crypto";
import type { TestContext } from "node:test";
import type { Document } from "../../src/apps/kubernetes/document.ts";
import { keyringOf } from "../../src/apps/kubernetes/encryption-config.ts";
import { useKeyring } from "../../src/apps/kubernetes/stored-value.ts";

export type Seal = (key: string, value: string | Uint8Array) => Uint8Array;

/** The secret of a key follows from its label, in base64. */
export function secretOf(label: string): string {
  return createHash("sha256").update(label).digest("base64");
}

/** A label is `identity`, or a provider and a key's name: `aesgcm/key1`. A third part changes the secret. */
export function encryptionConfig(labels: readonly string[], resources: readonly string[] = ["*.*"]): Document {
  const providers = labels.map((label): Document => {
    const [provider = "", name] = label.split("/");
    return { [provider]: name === undefined ? {} : { keys: [{ name, secret: secretOf(label) }] } };
  });
  return {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: [...resources], providers }],
  };
}

export async function sealWith(label: string): Promise<Seal> {
  const [encryptionKey] = (await keyringOf(encryptionConfig([label]))).keysOf({ plural: "secrets", group: "" });
  return (key, value) => encryptionKey!.seal({ key: Buffer.from(key), value: Buffer.from(value) });
}

/** Gives this process the keys until the test ends. `seal` uses the first. */
export async function useTestKeys(
  t: TestContext,
  labels: readonly string[] = ["aesgcm/key1"],
): Promise<{ seal: Seal }> {
  useKeyring(await keyringOf(encryptionConfig(labels)));
  t.after(() => useKeyring(undefined));
  return { seal: await sealWith(labels.find((label) => label !== "identity")!) };
}
