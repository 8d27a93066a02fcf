/** The undelete drill (undelete-rounds.ts), without encryption at rest. */
import { testUndeletes } from "./undelete-rounds.ts";

testUndeletes({ isEncrypted: false });
