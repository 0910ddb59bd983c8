import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { Recorder } from "./recorder.ts";
import type { Replica } from "./replica.ts";

const TIMEOUT_MS = 5_000;

/** The response's text, or `undefined` if the replica is down or paused. */
async function read(url: string): Promise<string | undefined> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    return response.ok ? await response.text() : undefined;
  } catch {
    return undefined;
  }
}

/** Records which stacks the replica reports as in sync, and returns the status of every stack. */
export async function sampleClaims(
  { life, pageUrl }: Replica,
  recorder: Recorder,
): Promise<readonly StackStatus[]> {
  const startMs = Date.now();
  const text = await read(`${pageUrl}/status.json`);
  if (text === undefined) return [];
  const endMs = Date.now();
  const stacks: readonly StackStatus[] = JSON.parse(text).stacks;
  const inSync = Object.fromEntries(
    stacks.filter((each) => each.inSync).map(({ name, revision }) => [name, revision ?? ""]),
  );
  recorder.append("claims", { ...life, startMs, endMs, inSync });
  return stacks;
}

export async function sampleOutput(replica: Replica, recorder: Recorder): Promise<void> {
  const urls = {
    "status.json": `${replica.pageUrl}/status.json`,
    "status.html": `${replica.pageUrl}/`,
    "metrics.txt": `${replica.probesUrl}/metrics`,
  };
  for (const [file, url] of Object.entries(urls)) {
    recorder.appendOutput(`${replica.name}-${file}`, (await read(url)) ?? "");
  }
}

export async function sampleResources(replica: Replica, recorder: Recorder): Promise<void> {
  const workBytes = await replica.disk.usedBytes();
  const { pid, life } = replica;
  const residentKib = /VmRSS:\s*(\d+)/.exec(
    orEmpty(() => readFileSync(`/proc/${pid}/status`, "utf8")),
  );
  if (residentKib === null) return;
  const files = readdirSync(`/proc/${pid}/fd`).map((fd) =>
    orEmpty(() => readlinkSync(`/proc/${pid}/fd/${fd}`)),
  );
  const children = orEmpty(() => readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"));
  recorder.append("resources", {
    ...life,
    atMs: Date.now(),
    rssBytes: Number(residentKib[1]) * 1024,
    liveHeapBytes: replica.liveHeapBytes,
    openFiles: files.length,
    sockets: files.filter((each) => each.startsWith("socket:")).length,
    childProcesses: children.match(/\d+/g)?.length ?? 0,
    workBytes,
  });
}

/**
 * Returns an empty string if the read fails, because an entry of `/proc` can vanish at any time.
 */
function orEmpty(readEntry: () => string): string {
  try {
    return readEntry();
  } catch {
    return "";
  }
}
