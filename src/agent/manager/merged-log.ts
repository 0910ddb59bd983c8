import { ClusterError } from "../../core/model/base/errors.ts";
import {
  LOG_LIMITS,
  type LogEntry,
  type LogRequest,
  type LogSource,
  type OpenLog,
  shareOfLog,
} from "../../core/report/inspection.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import { pause } from "../runtime/timers.ts";

/** How long the lines of followed logs are gathered before they are sorted and shown. */
const GATHER_MS = { first: 1_500, later: 500 };
const BATCH_LINES = 200;

/** The prefix that the kubelet adds for `timestamps=true`. It keeps the node's time zone. */
const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d:\d\d) /;

interface LogDeps {
  readonly cluster: Pick<ClusterPort, "readLog">;
  readonly clock: ClockPort;
  readonly mask: (text: string) => string;
}

/**
 * Reads the logs of several containers at once, and yields their masked lines in order of time. A
 * container that cannot be read yields an error, and does not hide the others. What waits in memory
 * is bounded by `LOG_LIMITS.bytes`.
 */
export function openMergedLog(request: LogRequest, deps: LogDeps): OpenLog {
  const reading = new AbortController();
  return { entries: readEntries(request, deps, reading.signal), stop: () => reading.abort() };
}

async function* readEntries(
  { sources, ...options }: LogRequest,
  { cluster, clock, mask }: LogDeps,
  stop: AbortSignal,
): AsyncIterable<readonly LogEntry[]> {
  const [finished, timeout] = [new AbortController(), new AbortController()];
  const signal = AbortSignal.any([stop, timeout.signal]);
  const gathered: LogEntry[] = [];
  async function gather(source: LogSource): Promise<void> {
    let atMs = 0;
    try {
      const request = { ...source, ...options, ...shareOfLog(sources.length) };
      for await (const lines of cluster.readLog?.(request, signal) ?? []) {
        for (const line of lines) {
          const [timeMs, text] = splitTime(line);
          // A container's own lines keep their order, even if its stdout and stderr disagree on the time.
          atMs = Math.max(atMs, timeMs);
          gathered.push({ source, atMs, text });
        }
      }
    } catch (error) {
      if (stop.aborted) return;
      const why = signal.aborted ? "its node did not answer in time" : "the connection was lost";
      const isExplained = error instanceof ClusterError && !signal.aborted;
      const failure = isExplained ? error : new ClusterError("unreachable", why, { cause: error });
      gathered.push({ source, atMs: Number.MAX_VALUE, text: "", error: failure });
    }
  }
  const done = Promise.all(sources.map(gather)).finally(() => finished.abort());
  try {
    await pause(clock, options.isFollowed ? GATHER_MS.first : LOG_LIMITS.answerMs, finished.signal);
    if (!options.isFollowed) {
      timeout.abort();
      await done;
    }
    while (!stop.aborted && (gathered.length > 0 || !finished.signal.aborted)) {
      const entries = gathered.splice(0).toSorted((a, b) => a.atMs - b.atMs);
      while (entries.length > 0 && !stop.aborted) {
        const startedAtMs = clock.now();
        const masked = entries
          .splice(0, BATCH_LINES)
          .map((each) => ({ ...each, text: mask(withoutColours(each.text)) }));
        const elapsedMs = clock.now() - startedAtMs;
        yield masked;
        // Masking is slow, and a busy log must leave most of the time to the passes.
        if (elapsedMs > 0) await pause(clock, elapsedMs * 20, stop);
      }
      await pause(clock, GATHER_MS.later, finished.signal);
    }
  } finally {
    timeout.abort();
  }
}

function splitTime(line: string): readonly [atMs: number, text: string] {
  const [prefix = "", seconds = "", fraction = "0", zone = ""] = TIMESTAMP.exec(line) ?? [];
  return [Date.parse(seconds + zone) + Number(fraction) * 1_000 || 0, line.slice(prefix.length)];
}

function withoutColours(line: string): string {
  // oxlint-disable-next-line no-control-regex -- removes the colour codes that many programs write
  return line.replaceAll(/\u001B\[[\d;]*m|\r$/g, "");
}
