/**
 * Decides who may use the console. The token keeps out other users of the machine, the Host check stops DNS rebinding,
 * and the Origin check stops other sites in the same browser.
 */
import { timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { Refusal } from "../problem.ts";

/** Matches a loopback Host header with any port, because an SSH tunnel may forward from a different port. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;

export function requireOwnOrigin({ host = "", origin }: IncomingHttpHeaders): void {
  if (!LOOPBACK_HOST.test(host)) throw new Refusal("forbidden", "the Host header must be 127.0.0.1 or localhost");
  if (origin !== undefined && origin !== `http://${host}`)
    throw new Refusal("forbidden", "requests from other origins are refused");
}

export function requireToken({ authorization = "" }: IncomingHttpHeaders, token: string): void {
  const given = Buffer.from(authorization);
  const expected = Buffer.from(`Bearer ${token}`);
  if (given.length !== expected.length || !timingSafeEqual(given, expected))
    throw new Refusal("token", "the access token is missing or wrong");
}

/**
 * Returns the security headers of every response. The CSP nonce allows the one style element that CodeMirror creates.
 */
export function securityHeaders(styleNonce: string): Record<string, string> {
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    `style-src 'self' 'nonce-${styleNonce}'`,
    "connect-src 'self'",
    "font-src 'self'",
    "img-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ];
  return {
    "content-security-policy": policy.join("; "),
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    "x-content-type-options": "nosniff",
    "referrer-policy": "no-referrer",
    "cache-control": "no-store",
  };
}
