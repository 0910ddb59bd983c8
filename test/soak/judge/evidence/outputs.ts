import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { RECORDING_FILES, type ReplicaProcess } from "../../recording.ts";
import { type AuditEvent, parseWrite } from "./audit.ts";
import { stackOfState } from "./evidence.ts";
import type { Journal } from "./journal.ts";
import { readJsonLines, readLines } from "./lines.ts";
import { runGit } from "./repository.ts";

export const OUTPUT_KINDS = [
  "log lines",
  "status lines",
  "metric lines",
  "notifications",
  "Events",
  "state writes",
  "other writes",
  "report commits",
  "pull requests",
] as const;

/** A text that the agent wrote. Where its time is not recorded, `atMs` is the end of the run. */
export interface Output {
  readonly kind: (typeof OUTPUT_KINDS)[number];
  readonly text: string;
  /** Where the text was found, such as a file and line, an API object or a commit. */
  readonly object: string;
  readonly atMs: number;
  readonly agent: ReplicaProcess | undefined;
  readonly auditId: string | undefined;
}

const KIND_BY_FILE_NAME = [
  [/status/, "status lines"],
  [/metrics/, "metric lines"],
  [/notifications/, "notifications"],
] as const;

export function readLogs(folder: string, journal: Journal): AsyncIterable<Output> {
  return readFiles(folder, journal, ".log");
}

async function* readFiles(folder: string, { endMs }: Journal, suffix = ""): AsyncIterable<Output> {
  const files = readdirSync(join(folder, RECORDING_FILES.output));
  for (const file of files.filter((each) => each.endsWith(suffix))) {
    const kind = KIND_BY_FILE_NAME.find(([pattern]) => pattern.test(file))?.[1] ?? "log lines";
    const [, replica, life] = /\b([a-z])-(\d+)\b/.exec(file) ?? [];
    const agent = replica === undefined ? undefined : { replica, life: Number(life) };
    let number = 0;
    for await (const text of readLines(join(folder, RECORDING_FILES.output, file))) {
      number += 1;
      yield { kind, text, agent, object: `${file}:${number}`, atMs: endMs, auditId: undefined };
    }
  }
}

export async function* readOutputs(folder: string, journal: Journal): AsyncIterable<Output> {
  const unknownOrigin = { atMs: journal.endMs, agent: undefined, auditId: undefined };
  yield* readFiles(folder, journal);

  for await (const event of readJsonLines<AuditEvent>(join(folder, RECORDING_FILES.audit))) {
    const output = outputOfRequest(event, journal);
    if (output !== undefined) yield output;
  }

  function git(...args: string[]): string {
    return runGit(join(folder, RECORDING_FILES.repository), args);
  }
  const commits = git(
    "log",
    "--format=%H %ct",
    "--all",
    "--not",
    `refs/heads/${journal.run.branch}`,
  );
  for (const [, id = "", seconds] of commits.matchAll(/(\w+) (\d+)/g)) {
    const [text, atMs] = [git("show", "--text", "--format=raw", id), Number(seconds) * 1000];
    yield { ...unknownOrigin, kind: "report commits", text, atMs, object: `commit ${id}` };
  }

  const { pullRequests, ...rest } = JSON.parse(
    readFileSync(join(folder, RECORDING_FILES.forge), "utf8"),
  );
  const inForge = { ...unknownOrigin, object: RECORDING_FILES.forge };
  for (const each of pullRequests) {
    yield { ...inForge, kind: "pull requests", text: JSON.stringify(each) };
  }
  yield { ...inForge, kind: "other writes", text: JSON.stringify(rest) };
}

/** Everything that a replica sends to the API server is an output, except for the data of a Secret. */
export function outputOfRequest(event: AuditEvent, { run }: Journal): Output | undefined {
  const write = parseWrite(event, run);
  if (write?.agent === undefined) return undefined;
  const { agent, auditId, key, namespace, object, startMs } = write;
  const source = { agent, auditId, atMs: startMs, object: `${namespace}/${key}` };
  if (key.startsWith("secrets/")) {
    return { ...source, kind: "other writes", text: JSON.stringify(object?.metadata ?? {}) };
  }
  const text = JSON.stringify([event.requestObject, object]);
  if (key.startsWith("events/")) return { ...source, kind: "Events", text };
  return { ...source, kind: stackOfState(write, run) ? "state writes" : "other writes", text };
}
