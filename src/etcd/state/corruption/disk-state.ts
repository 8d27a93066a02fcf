/** The state of a member's files, as it reports it to its peers. */

/**
 * The states of a member's data on disk:
 * - `outvoted`: the database's pages are intact, but its hash differs from the majority's.
 * - `misplaced`: the member's files were removed, moved or replaced, so it acknowledges no entries.
 */
export const DISK_STATES = ["intact", "damaged", "outvoted", "misplaced"] as const;
export type DiskState = (typeof DISK_STATES)[number];
