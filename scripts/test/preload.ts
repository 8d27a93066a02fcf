/**
 * Loaded before each test file. Our relative imports name their files exactly, so Node need not look for links and for
 * package.json. That takes a third off the time in which the server's thousand modules load.
 */
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

registerHooks({
  resolve: (specifier, context, next) =>
    specifier.startsWith(".") && specifier.endsWith(".ts") && context.parentURL?.endsWith(".ts")
      ? { url: new URL(specifier, context.parentURL).href, format: "module-typescript", shortCircuit: true }
      : next(specifier, context),
  load: (url, context, next) =>
    context.format === "module-typescript"
      ? { format: context.format, source: readFileSync(new URL(url), "utf8"), shortCircuit: true }
      : next(url, context),
});
