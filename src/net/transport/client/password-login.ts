/**
 * Logs in with a password that was read from a file or a pipe. Such input can be interpreted in several ways, so there
 * may be several candidate passwords.
 */
import type { Passwords } from "../../../base/text/saved-password.ts";

/** Tries each password until one is not rejected as wrong. Rejects with the last attempt's error. */
export async function logInWithAny<T>(
  [password, next, ...rest]: Passwords,
  logIn: (password: string) => Promise<T>,
  isWrongPassword: (error: unknown) => boolean,
): Promise<T> {
  try {
    return await logIn(password);
  } catch (error) {
    if (next === undefined || !isWrongPassword(error)) throw error;
    return await logInWithAny([next, ...rest], logIn, isWrongPassword);
  }
}
