/** The connection prefaces that the client and the server of an HTTP/2 connection send first (RFC 9113 section 3.4). */
import { concatBytes } from "../../base/bytes.ts";
import { CONNECTION_PREFACE, DEFAULT_WINDOW_BYTES, windowUpdateFrame } from "../http2/format/frame.ts";
import { SettingId, settingsFrame } from "../http2/format/settings.ts";
import type { TransportLimits } from "../socket/limits.ts";

/** The server's preface: SETTINGS, then a WINDOW_UPDATE that enlarges the connection's window. */
export function serverPreface(limits: TransportLimits): Uint8Array {
  const settings: [number, number][] = [
    [SettingId.MaxFrameSize, 16384],
    [SettingId.InitialWindowSize, limits.streamWindowBytes],
    [SettingId.MaxHeaderListSize, limits.headerListBytesMax],
  ];
  if (limitsStreams(limits)) settings.push([SettingId.MaxConcurrentStreams, limits.concurrentStreamsMax]);
  const window = windowUpdateFrame(0, limits.connectionWindowBytes - DEFAULT_WINDOW_BYTES);
  return concatBytes([settingsFrame(settings), window]);
}

/** Whether concurrent streams are limited. The default of --max-concurrent-streams (2^32 - 1) counts as no limit. */
export function limitsStreams({ concurrentStreamsMax }: TransportLimits): boolean {
  return concurrentStreamsMax < 0xffffffff;
}

/** Whether a client's first bytes match the HTTP/2 connection preface so far. */
export function mayBePreface(bytes: Uint8Array): boolean {
  const n = Math.min(bytes.length, CONNECTION_PREFACE.length);
  for (let i = 0; i < n; i++) if (bytes[i] !== CONNECTION_PREFACE[i]) return false;
  return true;
}
