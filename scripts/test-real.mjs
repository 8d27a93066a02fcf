// Runs the tests that need real programs (build/test/real) and closes with "N passed, N failed".
// usage: test-real.mjs [PATH-PART...]     expects build/ and dist/ to be built (npm test does)
import { root } from "./repository.mjs";
import { runTestFiles, testFiles } from "./run-test-files.mjs";

/**
 * The rounds of chaos time elections. Those of crashes mount a file system anew, which stays shut down while a mount namespace of another test holds it
 * (`ip netns exec`, `unshare`).
 */
const ALONE = ["cluster-chaos.test", "crash.test"];

await runTestFiles(root, testFiles(root, "build/test/real", process.argv.slice(2)), ALONE);
