/**
 * Parses and builds the page's location, such as `#/keys?key=/a/b`. Keys are percent-encoded byte by byte, so binary
 * keys can be linked too.
 */
import { latin1, latin1Bytes } from "../../../../base/bytes.ts";
import { rawBytes, rawText } from "../../../../base/text/raw-text.ts";
import type { Moment } from "../../protocol.ts";
import { Store } from "./store.ts";

export interface Route {
  readonly view: string;
  readonly query: Readonly<Record<string, string | undefined>>;
}

type Query = Readonly<Record<string, string | number | undefined>>;

/** Asks the user whether to discard unsaved changes, and calls `leave` if so. */
type Question = (leave: () => void) => void;
let question: Question | undefined;

takeToken();
export const route: Store<Route> = new Store(currentRoute());
addEventListener("hashchange", () => {
  if (takeToken()) location.reload();
  else if (question === undefined) route.set(currentRoute());
  else {
    // The browser has moved already. Put the page's location on top, so that the user's destination is one step back.
    history.pushState(null, "", href(route.value.view, route.value.query));
    question(() => history.back());
  }
});

/**
 * Makes Back, Forward and a typed address wait for `ask`, until the returned function is called. Before a reload or
 * another site, the browser asks its own question.
 */
export function askBeforeLeaving(ask: Question): () => void {
  const onUnload = (event: Event): void => event.preventDefault();
  addEventListener("beforeunload", onUnload);
  question = ask;
  return () => {
    removeEventListener("beforeunload", onUnload);
    question = undefined;
  };
}

export function hasUnsavedChanges(): boolean {
  return question !== undefined;
}

/**
 * Moves the access token from the URL to localStorage, so that copied links do not contain it. A cookie would be sent
 * to every port of this host.
 */
function takeToken(): boolean {
  const token = /^#token=(\w+)/.exec(location.hash)?.[1];
  if (token === undefined) return false;
  localStorage.setItem("token", token);
  history.replaceState(null, "", "#/overview");
  return true;
}

function currentRoute(): Route {
  const [, view = "", search = ""] = /^#\/(\w+)\??(.*)/.exec(location.hash) ?? [];
  const pairs = Array.from(search.matchAll(/(\w+)=([^&]+)/g), ([, name, value]) => [name!, decode(value!)]);
  return { view, query: Object.fromEntries(pairs) };
}

export function href(view: string, query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value = ""]) =>
    value === "" ? [] : `${name}=${encode(String(value))}`,
  );
  return `#/${view}${pairs.length === 0 ? "" : "?"}${pairs.join("&")}`;
}

/** Changes some query parameters of the current view. */
export function navigate(changes: Query): void {
  history.pushState(null, "", href(route.value.view, { ...route.value.query, ...changes }));
  route.set(currentRoute());
}

export function momentOf({ revision, timeMs, history }: Route["query"]): Moment {
  return { revision: Number(revision) || undefined, timeMs: Number(timeMs) || undefined, history };
}

export function isPast({ revision, timeMs }: Moment): boolean {
  return revision !== undefined || timeMs !== undefined;
}

function encode(text: string): string {
  return latin1(rawBytes(text)).replace(
    /[^\w/.:,-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
}

function decode(text: string): string {
  return rawText(
    latin1Bytes(text.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))),
  );
}
