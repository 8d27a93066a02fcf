/** A member's environment: its platform dependencies, settings, data directory and metrics. */
import type { Clock } from "../../base/io/clock.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import type { Logger } from "../../base/io/logger.ts";
import type { CpuWait } from "../../base/io/node/cpu-wait.ts";
import type { Random } from "../../base/io/random.ts";
import type { WithSecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import type { DataDir } from "../disk/data-dir.ts";
import type { ActivityBoard } from "./activity-board.ts";
import type { MemberConfig } from "./config/member-config.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";

/** The platform dependencies: clock, randomness, file system and logger. The simulator supplies its own. */
export interface Platform extends WithSecondOpinionPolicy {
  readonly clock: Clock;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
  /**
   * Returns how long the process has waited for a CPU. Absent, or returns undefined, if the OS does not report that.
   */
  readonly cpuWait?: () => CpuWait | undefined;
  /** Stops or resumes V8's optimizing compilers. Absent in an embedded server, whose process is not its own. */
  readonly pauseOptimizer?: (isPaused: boolean) => void;
  /** Records the steps of a start or a repair, for `etcdctl doctor`. */
  readonly activity?: ActivityBoard | undefined;
}

export interface MemberEnvironment extends Platform {
  readonly config: MemberConfig;
  readonly dirs: DataDir;
  readonly metrics: MemberMetrics;
  /** Called when the database has failed permanently and accepts no more writes. */
  readonly onFatal: (error: Error) => void;
  /** Called when damage is found in the open database. */
  readonly onDamage?: () => void;
}
