/**
 * A child process that runs the flood named by its argument (floods.ts). It replies to each message from its parent
 * with the number of rounds so far.
 */
import { FLOODS } from "./floods.ts";

const { clients, connect } = FLOODS[process.argv[2]!]!;
const rounds = await Promise.all(Array.from({ length: clients }, async () => await connect()));
let done = 0;
process.on("message", () => process.send!(done));
await Promise.all(
  rounds.map(async (round) => {
    for (; ; done++) await round();
  }),
);
