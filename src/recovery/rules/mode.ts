/**
 * A member's mode: all that a start knows of the flags. The safety checks are the same in every mode. A mode only says
 * what the member may do without an operator.
 */

/** The part of the mode that the start table decides on. */
export const PERMISSIONS = {
  /**
   * How a member without data starts.
   * - `new`, `existing`: the value of --initial-cluster-state.
   * - `lone`: the state is `new`, and --initial-cluster lists only this member. Such a member is a "lone founder".
   * - `search`: --join is set, or the state is `auto`. The member searches for its cluster.
   * - `follow`: --follow is set. The member is a standby, which keeps a copy of another cluster.
   */
  state: ["new", "lone", "existing", "search", "follow"],
  /** True if --force-new-cluster is set, and is not left over from an earlier start. */
  force: [false, true],
  /** Whether --auto-maintenance is on. `spent`: it is on, but the limit of repairs per day is reached. */
  repairs: ["off", "on", "spent"],
  /**
   * How the member may come back if it has to give up its data.
   * - `rejoin`: under a new ID. --join-replace is set, or --initial-cluster-state is `auto`.
   * - `restore`: also from the backup. The state is `auto`, --initial-cluster-from-backup is set, and --initial-cluster
   *   lists only this member.
   */
  renews: ["never", "rejoin", "restore"],
} as const;

export type OneOf<Values extends Record<string, readonly unknown[]>> = {
  readonly [Name in keyof Values]: Values[Name][number];
};

export type Permissions = OneOf<typeof PERMISSIONS>;

/** Where the flags say that the member runs. */
export interface Site {
  readonly name: string;
  /** The advertised peer URLs. */
  readonly peerUrls: readonly string[];
  /** The listened and advertised peer addresses, as one text for comparison with `Claim.address`. */
  readonly address: string;
  /** The peer URLs in --initial-cluster. */
  readonly listedUrls: readonly string[];
  /** The member ID that a first start with these flags gives. Undefined if that ID is random. */
  readonly foundingId: bigint | undefined;
}

export interface Mode extends Permissions {
  /** Undefined for a tool, which does not know the member's flags. */
  readonly self: Site | undefined;
  readonly listsOnlyItself: boolean;
  readonly hasBackup: boolean;
  /**
   * The value of --join-incarnation. Undefined if, with this configuration, changing the flag does not let a removed
   * member join again.
   */
  readonly incarnation: string | undefined;
}

/** The mode that tools assume: that of a member with default flags. */
export const DEFAULT_MODE: Mode = {
  state: "new",
  force: false,
  repairs: "on",
  renews: "never",
  self: undefined,
  listsOnlyItself: false,
  hasBackup: false,
  incarnation: undefined,
};
