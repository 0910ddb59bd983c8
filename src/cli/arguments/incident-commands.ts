import { parseDuration } from "../../core/model/values/duration.ts";
import { type CommandDefinition, ON_REQUIRED_STACK, readId } from "./definition.ts";
import { REASON } from "./shared-options.ts";

/** The commands with which someone steps in during an incident. */
export const INCIDENT_COMMANDS = {
  suspend: {
    ...ON_REQUIRED_STACK,
    description: "suspend a stack: keep watching it, but apply no changes",
    options: [
      ["--all", "suspend every stack"],
      REASON,
      [
        "--until <time>",
        "resume after a duration such as 2h, or at a time such as 2030-01-31T12:00:00Z",
      ],
    ],
    read: (line) => ({
      reason: line.text("reason") ?? "",
      /** An RFC 3339 time or a duration such as `2h`. `undefined` suspends until `resume`. */
      until: line.text("until"),
    }),
  },
  resume: {
    ...ON_REQUIRED_STACK,
    description: "resume a suspended stack, or end its rollback",
    options: [
      ["--all", "resume every configured stack, but end no rollback"],
      ["--needless", "only end the rollbacks after which the earlier version failed too"],
    ],
    read: (line) => ({ endsNeedless: line.has("needless") }),
  },
  rollback: {
    ...ON_REQUIRED_STACK,
    description: "return a stack to its last good commit, until Git has a fix",
    options: [
      ["--to <commit>", "another commit that the stack has rolled out"],
      ["--allow-downgrade", "also downgrade databases and other workloads with data"],
      ["--yes", "go back past migrations and to earlier Secrets without asking"],
      REASON,
      ["--dry-run", "only show the plan"],
      ["--timeout <duration>", "maximum time to wait for the rollback", "10m"],
    ],
    read: (line) => ({
      /** A commit or a prefix of one. `undefined` selects the last good commit. */
      to: line.text("to"),
      allowsDowngrade: line.has("allowDowngrade"),
      isConfirmed: line.has("yes"),
      reason: line.text("reason") ?? "",
      isDryRun: line.has("dryRun"),
      timeoutMs: line.timeoutMs,
    }),
  },
  hotfix: {
    description: "let manual edits of one object stay live for a while, and propose them to Git",
    argument: ["<id>", "an object ID, such as deploy/web or ConfigMap/shop/settings"],
    options: [
      ["--for <duration>", "how long from now, up to 7d", "2h"],
      ["--reason <text>", "the reason, shown in the status and the pull request", ""],
      ["--end", "end the hot-fix, which reverts its edits"],
      ["--timeout <duration>", "maximum time to wait for the agent", "1m"],
    ],
    read: (line) => ({
      ...readId(line),
      /** `undefined` ends the hot-fix. */
      durationMs: line.has("end") ? undefined : parseDuration(line.text("for") ?? ""),
      reason: line.text("reason") ?? "",
      timeoutMs: line.timeoutMs,
    }),
  },
  restart: {
    description: "replace the pods of a workload, without applying a held change",
    argument: ["<id>", "a Deployment, StatefulSet or DaemonSet, such as deploy/web"],
    options: [REASON],
    read: (line) => ({ ...readId(line), reason: line.text("reason") ?? "" }),
  },
  retry: {
    ...ON_REQUIRED_STACK,
    description: "run a stack's failed hooks and tests again",
    options: [REASON],
    read: (line) => ({ reason: line.text("reason") ?? "" }),
  },
} satisfies Record<string, CommandDefinition>;
