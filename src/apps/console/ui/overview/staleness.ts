/** Tells when the overview on the page is out of date. Without a quorum, a survey waits for several timeouts. */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Overview } from "../../protocol.ts";
import { durationText } from "../format.ts";

/** While the members respond, an overview is replaced before it is this old. */
const FRESH_MS = 4000;
/** The most that is added where every survey is slow, as when a firewall drops connections to some members. */
const ALLOWANCE_MS_MAX = 6000;
const RECENT_SURVEYS = 5;
const TICK_MS = 500;

/** Returns a text such as `6 s ago` if the overview is out of date, and keeps it current. */
export function useStaleAge(overview: Overview | undefined): string | undefined {
  // Use the wall clock, which keeps running while a phone or laptop sleeps.
  const surveyedMs = useMemo(() => overview && Date.now() - overview.ageMs, [overview]);
  const recentAgesMs = useRef<number[]>([]);
  const freshMs = useMemo(() => {
    if (overview === undefined) return FRESH_MS;
    recentAgesMs.current = [...recentAgesMs.current, overview.ageMs].slice(-RECENT_SURVEYS);
    // An overview ages during its own survey and during the next one.
    return FRESH_MS + Math.min(ALLOWANCE_MS_MAX, 2 * Math.min(...recentAgesMs.current));
  }, [overview]);
  const ageText = (): string | undefined => {
    const ageMs = Date.now() - (surveyedMs ?? Date.now());
    return ageMs > freshMs ? `${durationText(Math.floor(ageMs / 1000))} ago` : undefined;
  };
  const [, rerenderIfChanged] = useState<string>();
  useEffect(() => {
    const timer = setInterval(() => rerenderIfChanged(ageText()), TICK_MS);
    return () => clearInterval(timer);
  }, [surveyedMs, freshMs]);
  return ageText();
}
