/** Normalizes flag values that etcd rejects although their meaning is clear, such as `8GiB` for a number of bytes. */

import { nsToMs } from "../../base/go/go-duration.ts";
import { parseUrlList, urlTexts } from "../../base/go/go-url.ts";
import { parseLongDuration, parseSize } from "../../base/text/quantities.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import type { Option } from "../../etcd/member/config/options/option.ts";

/** Splits a comma-separated URL list. A list without items is returned as typed, so that it is rejected as in etcd. */
export function splitUrls(text: string): string[] {
  const items = cleanUrlList(text);
  return items.length === 0 ? [text] : items;
}

/**
 * Converts a size or duration such as `8GiB` or `5s` to a number in the option's unit. Any other text is returned
 * unchanged.
 */
export function inUnit({ unit }: Option, text: string): string {
  if (unit === undefined || !/[a-z]$/i.test(text)) return text;
  if (unit === "bytes" || unit === "megabytes") {
    const size = parseSize(text);
    return size.ok ? String(unit === "bytes" ? size.bytes : Math.ceil(size.bytes / 2 ** 20)) : text;
  }
  const duration = parseLongDuration(text);
  return duration.ok ? String(nsToMs(duration.ns) / (unit === "seconds" ? 1000 : 1)) : text;
}

type Origins = { readonly ok: true; readonly texts: string[] } | { readonly ok: false; readonly reason: string };

/**
 * Parses --cors. DIVERGES: etcd demands a port, which the origin of most sites lacks, and knows no schemes of apps, as
 * in `capacitor://localhost`.
 */
export function parseOrigins(text: string): Origins {
  const texts: string[] = [];
  for (const item of splitUrls(text)) {
    const portless = /^([a-z][a-z\d+.-]*:\/\/(?:[\w.-]+|\[[\da-f:]+\]))\/?$/i.exec(item.trim())?.[1];
    if (portless === undefined) {
      const parsed = parseUrlList([item]);
      if (!parsed.ok) return parsed;
      texts.push(...urlTexts(parsed.urls));
    } else texts.push(portless);
  }
  return { ok: true, texts: texts.sort() };
}
