/** The leader counts on entries that this member acknowledged and no longer has, as after a rollback of its disk. */
import { AssertionError } from "../../base/assert.ts";

export class LostEntriesError extends AssertionError {}
