/** What a member runs in: the machine, its settings, where its files are, and who counts what they cost. */
import type { Clock } from "../../io/clock.ts";
import type { FileSystem } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";
import type { CpuWait } from "../../io/node/cpu-wait.ts";
import type { Random } from "../../io/random.ts";
import type { DataDir } from "../../storage/data-dir.ts";
import type { WithSecondOpinionPolicy } from "../../tls/second-opinion-policy.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { ActivityBoard } from "./activity-board.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";

/** The machine. The simulation has one of its own. */
export interface Outside extends WithSecondOpinionPolicy {
  readonly clock: Clock;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
  /** Absent, or returns undefined, where the system does not tell. */
  readonly cpuWait?: () => CpuWait | undefined;
  /** Takes note of the steps of a start or a repair, for doctor. */
  readonly activity?: ActivityBoard | undefined;
}

export interface MemberEnvironment extends Outside {
  readonly config: MemberConfig;
  readonly dirs: DataDir;
  readonly metrics: MemberMetrics;
  /** The database takes no more writes, for good. */
  readonly onFatal: (error: Error) => void;
  /** A database that was opened has turned out to be damaged. */
  readonly onDamage?: () => void;
}
