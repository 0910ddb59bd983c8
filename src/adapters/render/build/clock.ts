import { unpackChart } from "./archive.ts";
import type { Files } from "./inputs.ts";

/** A template action, not a comment, that calls `now`. */
const CALLS_NOW = /\{\{(?!-? ?\/\*)[^{}]{0,500}?(?<![\w.$])now\b/;
const IGNORES_ZONE = /unixEpoch|date_?in_?zone|\.Unix|\.UTC/i;

/** 400 days, an hour, a minute and a second: every part of a formatted time differs from UTC. */
const FAR_OFFSET_SECONDS = 400 * 86_400 + 3_661;

/** How a chart's templates read the time. `local` times follow the time zone; `absolute` ones do not. */
export function findClockUse(files: Files): "none" | "local" | "absolute" {
  const callers = [...files]
    .flatMap(([path, bytes]) =>
      /\/charts\/[^/]+\.tgz$/.test(path) ? [...unpackChart(bytes, path).values()] : [bytes],
    )
    .filter((bytes) => bytes.includes("now") && bytes.includes("{{"))
    .map(String)
    .filter((text) => CALLS_NOW.test(text));
  if (callers.length === 0) return "none";
  return callers.some((text) => IGNORES_ZONE.test(text)) ? "absolute" : "local";
}

/** A TZif file (RFC 8536) with one fixed offset. Go loads it when `TZ` is its absolute path. */
export function farTimeZone(): Buffer {
  const file = Buffer.alloc(54);
  file.write("TZif");
  file.writeUInt32BE(1, 36); // typecnt
  file.writeUInt32BE(4, 40); // charcnt
  file.writeInt32BE(FAR_OFFSET_SECONDS, 44);
  file.write("FAR", 50);
  return file;
}
