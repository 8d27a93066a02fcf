/** The columns of the index's tables of revisions (`block-revisions.ts`, `older-revisions.ts`). */

export const MAIN = 0;
export const SUB = 1;
export const CREATED = 2;
export const VERSION = 3;
/** Every revision has the columns above. */
export const REVISION_COLUMNS = 4;

export const STORED_BYTES = 4;
/** Where the key's older revisions are. In the same row, they cost a write no further cache miss. */
export const OLDER_START = 5;
export const OLDER_COUNT = 6;
/** The newest revision of a key has all columns. */
export const NEWEST_COLUMNS = 7;
