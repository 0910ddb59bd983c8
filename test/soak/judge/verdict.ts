import type { ReplicaProcess } from "../recording.ts";
import type { Write } from "./evidence/audit.ts";
import { nameOfProcess } from "./evidence/journal.ts";

export interface Violation {
  readonly atMs: number;
  readonly object: string;
  /** Absent if no single replica caused it. */
  readonly agent: ReplicaProcess | undefined;
  /** The offending request, or the object's last write. Absent if no request is involved. */
  readonly auditId: string | undefined;
  readonly message: string;
}

export interface Verdict {
  readonly rule: string;
  /** How many cases of each kind were examined. The check fails if one of the counts is 0. */
  readonly cases: Readonly<Record<string, number>>;
  readonly violations: readonly Violation[];
  /** Why the run cannot decide the rule. This is reported, and is not a failure. */
  readonly undecided?: string;
  readonly notes?: readonly string[];
}

const VIOLATIONS_SHOWN_MAX = 12;

export function violationBy(write: Write, message: string): Violation {
  const { startMs, namespace, key, agent, auditId } = write;
  return { atMs: startMs, object: `${namespace}/${key}`, agent, auditId, message };
}

export function hasFailed({ cases, violations }: Verdict): boolean {
  return violations.length > 0 || Object.values(cases).includes(0);
}

export function formatVerdict(verdict: Verdict): string {
  const { rule, cases, violations, undecided, notes = [] } = verdict;
  const counts = Object.entries(cases);
  const hiddenCount = violations.length - VIOLATIONS_SHOWN_MAX;
  const details = [
    ...counts.filter(([, count]) => count === 0).map(([what]) => `The run has no ${what}.`),
    ...violations
      .toSorted((a, b) => a.atMs - b.atMs)
      .slice(0, VIOLATIONS_SHOWN_MAX)
      .map(formatViolation),
    ...(hiddenCount > 0 ? [`and ${hiddenCount} more`] : []),
    ...notes,
  ];
  const resultUnlessFailed = undecided === undefined ? "ok" : "UNKNOWN";
  const result = (hasFailed(verdict) ? "FAILED" : resultUnlessFailed).padEnd(8);
  const summary = undecided ?? counts.map(([what, count]) => `${count} ${what}`).join(", ");
  return [`${result}${rule}: ${summary}`, ...details].join(`\n${" ".repeat(10)}`);
}

function formatViolation({ atMs, object, agent, auditId, message }: Violation): string {
  const replica = agent === undefined ? "none" : nameOfProcess(agent);
  const source = `replica ${replica}, audit id ${auditId ?? "none"}`;
  return `${new Date(atMs).toISOString()} ${object}: ${message} (${source})`;
}
