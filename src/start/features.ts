/** The only list of a member's features. */

import type { MemberServices } from "../etcd/api/services/member-services.ts";
import type { Feature } from "../etcd/member/feature.ts";
import type { Member } from "../etcd/member/member.ts";
import type { MemberEnvironment, Platform } from "../etcd/member/member-environment.ts";
import type { PeerRequests } from "../etcd/member/peer-transport.ts";
import { auditFeature } from "../features/audit/feature.ts";
import { backupFeature } from "../features/backup/feature.ts";
import type { MemberTls } from "../features/clients/certificates/certificate-service.ts";
import { clientsFeature } from "../features/clients/feature.ts";
import { healthFeature } from "../features/health/feature.ts";
import { integrityFeature } from "../features/integrity/feature.ts";
import type { ProofParts } from "../features/integrity/state-proof.ts";
import { quotaFeature } from "../features/quota/feature.ts";
import type { StandbySetup } from "../features/standby/feature.ts";
import { standbyFeature } from "../features/standby/feature.ts";

/** All that a feature may ask for beside the member. Each declares the few entries that it uses. */
export interface FeatureParts extends MemberEnvironment, Pick<ProofParts, "suspicion" | "onObstacle"> {
  /** The platform as it is. The member's own file system refuses all paths while its files are misplaced. */
  readonly machine: Platform;
  readonly services: MemberServices;
  readonly standby: StandbySetup | undefined;
  readonly requests: PeerRequests;
  /** Undefined for a member without listeners, as in the simulator. */
  readonly tls: MemberTls | undefined;
}

/**
 * Refusals are asked in this order, and a feature's `methods()` sees those of the features before it. So the audit log
 * comes last.
 */
export const FEATURES: readonly ((member: Member, parts: FeatureParts) => Feature | Promise<Feature>)[] = [
  standbyFeature,
  integrityFeature,
  quotaFeature,
  healthFeature,
  backupFeature,
  clientsFeature,
  auditFeature,
];
