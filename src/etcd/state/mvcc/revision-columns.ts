/** The columns of the index's tables of revisions (`block-revisions.ts`, `older-revisions.ts`). */

export const MAIN = 0;
export const SUB = 1;
export const CREATED = 2;
export const VERSION = 3;
/** Number of columns that every revision has: MAIN, SUB, CREATED and VERSION. */
export const REVISION_COLUMNS = 4;

export const STORED_BYTES = 4;
/** The location and count of the key's older revisions. Keeping them in the same row saves a cache miss per write. */
export const OLDER_START = 5;
export const OLDER_COUNT = 6;
/** The row of a key's newest revision has all seven columns. */
export const NEWEST_COLUMNS = 7;
