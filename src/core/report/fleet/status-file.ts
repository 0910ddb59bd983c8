import { z } from "zod";
import { decodeUtf8 } from "../../model/base/encoding.ts";
import { parseJson, valueAt } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { messageSchema } from "../../rollout/messages/arguments.ts";
import { STACK_GROUPS } from "../../state/verdict/effects.ts";

/** It is raised only if an older reader would misread the file. Readers ignore unknown fields. */
export const STATUS_FILE_VERSION = 1;
export const STATUS_FILE_BYTES_MAX = 4 * 1024 * 1024;
/** It does not depend on `reports.path`, because a reader has no configuration. */
export const STATUS_FOLDER = "lockstep-status";
export const SIGNATURE_SUFFIX = ".sig";

const HOUR_MS = 3_600_000;
/** The time that a push may take, before it counts as missed. */
const PUSH_MARGIN_MS = 15_000;

/** RFC 3339, by the writer's clock. */
const time = z.iso.datetime({ offset: true });

const reportedStack = z.object({
  name: z.string().max(253),
  parent: z.string().exactOptional(),
  /** The active commit; empty before the first one. A child stays at the last commit that touched it. */
  commit: z.string(),
  commitUrl: z.string().exactOptional(),
  verdict: z.enum(STACK_GROUPS).exclude(["approval"]),
  /** Set if `on-hold` stands for a wait for approval. */
  approval: z.literal(true).exactOptional(),
  /** Set if `progressing` stands for a wait at closed gates. */
  held: z.literal(true).exactOptional(),
  /** Why it is not in sync. */
  cause: z.string().exactOptional(),
  /** Set unless all of its own objects are rolled out and healthy. */
  unhealthy: z.literal(true).exactOptional(),
  /** The objects that have a version. More than one runs during a rollout. */
  versions: z.array(
    z.object({ id: z.string(), running: z.array(z.string()), wanted: z.string().nullable() }),
  ),
  /** The number of objects with drift that is not reverted. */
  drifted: z.int().nonnegative(),
  /** The files and folders of the repository that it reads. Absent means all. */
  paths: z.array(z.string()).exactOptional(),
});
export type ReportedStack = ReadonlyOutput<typeof reportedStack>;

const reportedCommit = z.object({
  // An artifact has a digest instead.
  commit: z.string().regex(/^[\w:]+$/),
  fetchedAt: time,
  /**
   * The shortest of the periods for which each stack has run this commit's content healthy. Absent
   * until all stacks have rolled out the commit, and while its content fails.
   */
  healthy: z.object({ from: time, to: time }).exactOptional(),
  skipped: z.enum(["rolled-back", "reverted"]).exactOptional(),
  /** Its own change was reverted, and not only an earlier one that it includes. */
  undone: z.literal(true).exactOptional(),
});
export type ReportedCommit = ReadonlyOutput<typeof reportedCommit>;

const reportedPromotion = z.object({
  /** The branch that it moves. */
  branch: z.string(),
  /** The other fields are those of the stack's status. All are absent while there is no candidate. */
  commit: z.string().exactOptional(),
  /** Any text, so that a state of a later release does not make the file unreadable. */
  state: z.string().exactOptional(),
  reason: z.string().exactOptional(),
  why: messageSchema.exactOptional(),
  dueAt: z.string().exactOptional(),
  url: z.string().exactOptional(),
});
export type ReportedPromotion = ReadonlyOutput<typeof reportedPromotion>;

const statusFileSchema = z.object({
  version: z.literal(STATUS_FILE_VERSION),
  cluster: z.string(),
  labels: z.record(z.string(), z.string()),
  /** The top-level stack. */
  stack: z.string(),
  writtenAt: time,
  /** Orders the files of one stack, even if the clock goes back: by `epoch`, then by `count`. */
  sequence: z
    .object({ epoch: z.number().nonnegative(), count: z.int().nonnegative() })
    .exactOptional(),
  /** The time until the next write, if nothing changes. `reports.every` is at most a week. */
  nextWriteSeconds: z.number().min(1).max(604_800),
  /** The longest `onFailure.within` of its stacks, which is at most a day. */
  withinSeconds: z.number().min(0).max(86_400).exactOptional(),
  /** Why no commit may be promoted: a suspension, rollback, hot-fix, skipped object or check. */
  hold: z.string().exactOptional(),
  /** The stack that `hold` is about. */
  heldStack: z.string().exactOptional(),
  /** The branch that the top-level stack follows. Absent for another kind of ref. */
  branch: z.string().exactOptional(),
  promotion: reportedPromotion.exactOptional(),
  /** `agent.pageUrl`. */
  pageUrl: z.string().exactOptional(),
  /** The top-level stack, then its descendants. */
  stacks: z.array(reportedStack).min(1),
  /** Recent tips of the top-level stack's source, newest first. */
  commits: z.array(reportedCommit).max(1_000),
});

/** What one top-level stack of one cluster reports. All of its text is untrusted. */
export type StatusFile = ReadonlyOutput<typeof statusFileSchema>;

export interface StatusLocation {
  readonly cluster: string;
  readonly stack: string;
}

export type ParsedStatusFile =
  | { readonly kind: "valid"; readonly file: StatusFile }
  | {
      readonly kind: "malformed" | "oversized" | "newer" | "unreadable" | "unverified";
      /** It completes the sentence "The report …". */
      readonly message: string;
    };

/** A status file at the tip of a branch. Its path gives the location, so a bad file has one too. */
export type BranchReport = StatusLocation & { readonly branch: string } & ParsedStatusFile;

export const OVERSIZED_FILE = { kind: "oversized", message: "is larger than 4 MiB" } as const;

export function statusFilePath({ cluster, stack }: StatusLocation): string {
  return `${STATUS_FOLDER}/${cluster}/${stack}.json`;
}

/** One line for each stack and commit, so that Git shows and stores a change as a few lines. */
export function renderStatusFile({ stacks, commits, ...header }: StatusFile): string {
  const lists = Object.entries({ stacks, commits }).map(
    ([key, items]) => `"${key}":[\n${items.map((each) => JSON.stringify(each)).join(",\n")}\n]`,
  );
  return `${JSON.stringify(header).slice(0, -1)},\n${lists.join(",\n")}}\n`;
}

export function parseStatusFile(bytes: Uint8Array, location: StatusLocation): ParsedStatusFile {
  if (bytes.length > STATUS_FILE_BYTES_MAX) return OVERSIZED_FILE;
  const json = parseJson(decodeUtf8(bytes));
  if (json === undefined) return { kind: "malformed", message: "is not valid JSON" };
  const version = valueAt(json, "version");
  if (typeof version === "number" && version > STATUS_FILE_VERSION) {
    return { kind: "newer", message: `has format version ${version}; upgrade Lockstep to read it` };
  }
  const { data: file, error } = statusFileSchema.safeParse(json);
  if (file === undefined) {
    const [field = "its top level"] = error.issues[0]?.path ?? [];
    return { kind: "malformed", message: `has an invalid value in ${String(field)}` };
  }
  return file.cluster === location.cluster && file.stack === location.stack
    ? { kind: "valid", file }
    : { kind: "malformed", message: "names another cluster or stack than its path" };
}

/** The interval doubles while nothing changes, up to an hour or a longer `reports.every`. */
export function nextIntervalMs(intervalMs: number): number {
  return Math.max(intervalMs, Math.min(2 * intervalMs, HOUR_MS));
}

/** Whether two writes are missing. The state in a stale file is unknown, never healthy. */
export function isStale(
  file: StatusFile,
  nowMs: number,
  writtenAtMs = Date.parse(file.writtenAt),
): boolean {
  const intervalMs = file.nextWriteSeconds * 1_000;
  return nowMs > writtenAtMs + intervalMs + nextIntervalMs(intervalMs) + PUSH_MARGIN_MS;
}

/** The cluster of a branch `lockstep/<cluster>/<stack>`. */
export function clusterOfBranch(branch: string): string | undefined {
  return /^lockstep\/([^/]+)\/./.exec(branch)?.[1];
}

/**
 * Leaves out the branches of Lockstep's pull requests, which have the whole source and no report. A
 * stack's name has no dot, but it may end in `-adopt`.
 */
export function selectReportBranches(branches: readonly string[]): readonly string[] {
  const all = new Set(branches);
  return branches.filter(
    (each) =>
      /^lockstep\/[^/]+\/[^.]+$/.test(each) &&
      !(each.endsWith("-adopt") && all.has(each.slice(0, -"-adopt".length))),
  );
}
