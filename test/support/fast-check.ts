/**
 * fast-check, configured so that `SEED` replays a run, and arrays, strings and bytes can reach their maxLength. By
 * default they stop at ten.
 */
import * as fc from "fast-check";
import { freshSeed } from "./seed.ts";

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: freshSeed(), defaultSizeToMaxWhenMaxSpecified: true });

export default fc;
