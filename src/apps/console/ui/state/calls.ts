/**
 * Hooks for API calls. Reads rerun when their parameters change, and retry after connection problems. Writes run once.
 */

import { type Context, createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import type { CallName, EventOf, ParamsOf, Problem, ResultOf, Session } from "../../protocol.ts";
import { toast } from "../components/toast.tsx";
import { call, isTransient } from "./api.ts";
import { Store, useStore } from "./store.ts";

export interface Load<T> {
  /** The last result. It is kept during a refresh and during a transient problem. */
  readonly data?: T | undefined;
  readonly problem?: Problem | undefined;
  readonly keysRead?: number;
}

interface ReadOptions<Name extends CallName> {
  readonly pollMs?: number;
  /** Debounces the read, for parameters that change with each keystroke. */
  readonly delayMs?: number;
  /** The read runs again whenever this changes. */
  readonly trigger?: unknown;
  readonly onEvent?: (event: EventOf<Name>) => void;
}

const RETRY_MS = 1500;

export const refreshes: Store<number> = new Store(0);
export const SessionContext: Context<Session | undefined> = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SessionContext)!;
}

/** Reruns all reads on the page. */
export function refresh(): void {
  refreshes.set(refreshes.value + 1);
}

/** Runs a read call and returns its state. Does nothing while `params` is undefined. */
export function useRead<Name extends CallName>(
  name: Name,
  params: ParamsOf<Name> | undefined,
  options: ReadOptions<Name> = {},
): Load<ResultOf<Name>> {
  const id = JSON.stringify([name, params]);
  const [state, setState] = useState<Load<ResultOf<Name>> & { id: string }>({ id });
  const latest = useRef(options);
  latest.current = options;
  const refreshCount = useStore(refreshes);
  useEffect(() => {
    if (params === undefined) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const update = (changes: Load<ResultOf<Name>>): void =>
      setState((old) => ({ ...(old.id === id && old), ...changes, id }));
    const onEvent = (event: EventOf<Name>): void => {
      if (signal.aborted) return;
      update({ problem: undefined, keysRead: "keysRead" in event ? event.keysRead : 0 });
      latest.current.onEvent?.(event);
    };
    const read = async (): Promise<void> => {
      const outcome = await call(name, params, { signal, onEvent });
      if (signal.aborted) return;
      const retries = "problem" in outcome && isTransient(outcome.problem);
      if ("result" in outcome) update({ data: outcome.result, problem: undefined });
      else update(retries ? outcome : { ...outcome, data: undefined });
      const pauseMs = retries ? RETRY_MS : latest.current.pollMs;
      if (pauseMs !== undefined) setTimeout(read, pauseMs);
    };
    if (options.delayMs === undefined) void read();
    else setTimeout(read, options.delayMs);
    return () => controller.abort();
  }, [id, refreshCount, options.trigger]);
  return state.id === id ? state : {};
}

export interface Write<Name extends CallName> {
  readonly isBusy: boolean;
  readonly problem?: Problem | undefined;
  readonly run: (params: ParamsOf<Name>) => void;
}

/**
 * Returns a function that runs a write call, and its state. A write is never retried. The page refreshes afterwards
 * even on failure, so that the user sees the new state after a conflict.
 */
export function useWrite<Name extends CallName>(name: Name, onDone?: (result: ResultOf<Name>) => void): Write<Name> {
  const [state, setState] = useState<Omit<Write<Name>, "run">>({ isBusy: false });
  const [closed] = useState(() => new AbortController());
  useEffect(() => () => closed.abort(), []);
  // A button is disabled only at the next render, so a repeated key can press it twice.
  const [running] = useState(() => new Set<string>());
  const write = async (params: ParamsOf<Name>): Promise<void> => {
    const id = JSON.stringify(params);
    if (running.has(id)) return;
    running.add(id);
    setState({ isBusy: true });
    const outcome = await call(name, params);
    running.delete(id);
    setState({ isBusy: false, problem: "problem" in outcome ? outcome.problem : undefined });
    if ("result" in outcome) onDone?.(outcome.result);
    // Report a conflict in a toast too, because the refresh may remove the dialog along with its key or lease.
    else if (outcome.problem.kind === "conflict") toast(`Failed: ${outcome.problem.message}`);
    else if (closed.signal.aborted) toast(`Not confirmed: ${outcome.problem.message}`);
    refresh();
  };
  return { ...state, run: (params) => void write(params) };
}
