/** What a client has used in some period. */
import type { ClientIdentity } from "../../../base/client-load.ts";

const RESOURCES_MAX = 8;

export class Tally {
  readonly identity: ClientIdentity;
  /** The `clientKey()` of the identity. */
  readonly key: string;
  /** True while the ledger collects this tally. Only the ledger changes it. */
  isActive = false;
  busyMs = 0;
  calls = 0;
  reads = 0;
  writes = 0;
  sentBytes = 0;
  /** The sampled time of the most used resources. */
  resourceMs: Map<string, number> | undefined = undefined;

  constructor(identity: ClientIdentity, key: string) {
    this.identity = identity;
    this.key = key;
  }

  add(other: Tally): void {
    this.busyMs += other.busyMs;
    this.calls += other.calls;
    this.reads += other.reads;
    this.writes += other.writes;
    this.sentBytes += other.sentBytes;
    if (other.resourceMs !== undefined) for (const [resource, ms] of other.resourceMs) this.addResource(resource, ms);
  }

  /** One resource too many displaces the least used one. */
  addResource(resource: string, ms: number): void {
    this.resourceMs ??= new Map();
    this.resourceMs.set(resource, (this.resourceMs.get(resource) ?? 0) + ms);
    if (this.resourceMs.size > RESOURCES_MAX) this.resourceMs.delete(this.resources().at(-1)!);
  }

  /** The most used first. */
  resources(): string[] {
    return [...(this.resourceMs ?? [])].sort(([, a], [, b]) => b - a).map(([resource]) => resource);
  }

  clear(): void {
    this.busyMs = this.calls = this.reads = this.writes = this.sentBytes = 0;
    this.resourceMs = undefined;
  }
}

/** A tally for the sum of several clients. */
export function tallyOfOthers(): Tally {
  return new Tally({ name: "", address: "", userAgent: "" }, "");
}
