/** Validates the value of --auth-token and its key files without creating a token provider. */
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { parseGoDuration } from "../../../../base/go/go-duration.ts";
import { loadKeys, SIGN_METHODS, unreadableKeyText } from "./jwt-keys.ts";

/** Returns the reason why `createTokenProvider()` would reject `text`, or undefined if it is valid. */
export function tokenOptionsRefusal(text: string, readFile: (path: string) => Uint8Array): string | undefined {
  const [type = "", ...pairs] = text.split(",");
  const options = pairs.map((pair) => pair.split("="));
  const values = new Map(options.map(([name = "", value = ""]) => [name, value]));
  if (options.some(({ length }) => length !== 2) || values.size < options.length)
    return "write each option once, as NAME=VALUE";
  if (type === "" || type === "simple") return undefined;
  if (type !== "jwt") return "the types are simple and jwt";
  const ttl = parseGoDuration(values.get("ttl") || "5m");
  if (!ttl.ok) return `ttl: ${ttl.reason}`;
  const family = SIGN_METHODS.get(values.get("sign-method") ?? "");
  if (family === undefined) return `sign-method must be one of ${[...SIGN_METHODS.keys()].join(", ")}`;
  const read = (option: string): Uint8Array => {
    const path = values.get(option);
    try {
      return path ? readFile(path) : new Uint8Array(0);
    } catch (error) {
      throw new Error(unreadableKeyText(option, error), { cause: error });
    }
  };
  try {
    loadKeys(family, read("pub-key"), read("priv-key"));
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}
