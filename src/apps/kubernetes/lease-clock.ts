/** The control plane renews its Leases every few seconds, which makes them a clock in a history without times. */
import { textAt } from "./document.ts";
import type { StoredValue } from "./keyring.ts";
import { decodeStored } from "./stored-value.ts";

/** Returns when this version of a Lease was renewed, by its holder's clock. */
export function renewTimeMs(lease: StoredValue): number | undefined {
  const timeMs = Date.parse(textAt(decodeStored(lease).object, "spec", "renewTime"));
  return Number.isNaN(timeMs) ? undefined : timeMs;
}
