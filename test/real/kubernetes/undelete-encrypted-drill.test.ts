/** The undelete drill (undelete-rounds.ts), with encryption at rest. */
import { testUndeletes } from "./undelete-rounds.ts";

testUndeletes({ isEncrypted: true });
