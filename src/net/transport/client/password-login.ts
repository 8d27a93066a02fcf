/** A login with a password from a file or a pipe, which may have been stored in several ways. */
import type { Passwords } from "../../../base/text/saved-password.ts";

/** Logs in with each password until one is not refused as wrong. Rejects with the last attempt's error. */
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
