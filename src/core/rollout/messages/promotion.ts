import { countText } from "../../model/base/text.ts";
import type { With, Wordings } from "./arguments.ts";

type InStack = With<"stack">;
type ClusterQuote = With<"cluster" | "stack" | "quote">;
type Check = With<"name" | "stack">;

/** Why a commit is not promoted. */
export const PROMOTION_HOLDS = {
  StackUnapproved: ({ stack, count }: With<"stack" | "count">) =>
    `stack ${stack} waits for approval (${countText(count, "change")})`,
  StackSuspended: ({ stack }: InStack) => `stack ${stack} is suspended`,
  StackRolledBack: ({ stack }: InStack) => `stack ${stack} is rolled back`,
  StackHotfixed: ({ stack }: InStack) => `stack ${stack} has a live hot-fix`,
  StackSkips: ({ stack }: InStack) => `stack ${stack} has skipped objects`,
  StackRejectsChild: ({ stack }: InStack) => `stack ${stack} rejects a declaration`,
  StackIncomplete: ({ stack }: InStack) => `stack ${stack} is not rolled out and healthy`,
  StackPruning: ({ stack }: InStack) => `stack ${stack} has not finished pruning`,
  StackBehind: ({ stack }: InStack) => `stack ${stack} has not applied its newest commit`,
  StackElsewhere: ({ stack }: InStack) => `stack ${stack} is at another commit`,
  CheckWaiting: ({ name, stack }: Check) =>
    `the metric check ${name} of stack ${stack} has no result yet`,
  CheckTooShort: ({ name, stack }: Check) =>
    `the metric check ${name} of stack ${stack} has not passed for long enough`,
  CheckUnknown: ({ name, stack }: Check) =>
    `the metric check ${name} of stack ${stack} has no data`,
  CheckFailing: ({ name, stack }: Check) => `the metric check ${name} of stack ${stack} is failing`,
  CheckHasFailed: ({ name, stack }: Check) =>
    `the metric check ${name} of stack ${stack} has failed`,
  RolloutFailed: ({ stack }: InStack) => `its rollout has failed in stack ${stack}`,
  HealthyTimePaused: ({ stack }: InStack) =>
    `the healthy time of stack ${stack} has stopped counting`,
  Interrupted: ({ stack, detail }: With<"stack" | "detail">) => `in stack ${stack}, ${detail}`,
  Unproven: ({ time }: With<"time">) => `it is not known to have stayed healthy for ${time}`,
  CommitRolledBack: () => "it was rolled back, so only a later commit can be promoted",
  CommitReverted: () => "it was reverted by a later commit",
  ReportFault: ({ cluster, quote }: With<"cluster" | "quote">) =>
    `the report of cluster ${cluster} on ${quote}`,
  PushFailed: ({ quote }: With<"quote">) => quote,
  ClusterHeld: ({ cluster, quote }: ClusterQuote) => `in cluster ${cluster}, ${quote}`,
  ClusterFailing: ({ cluster, stack, quote }: ClusterQuote) =>
    `in cluster ${cluster}, stack ${stack} is failing${quote && `: ${quote}`}`,
  ClusterBehind: ({ cluster, stack, commit }: With<"cluster" | "stack" | "commit">) =>
    `cluster ${cluster} has not reported this commit in stack ${stack}, which is at ${commit}`,
  ClusterUnhealthy: ({ cluster, stack }: With<"cluster" | "stack">) =>
    `cluster ${cluster} has not reported it healthy in stack ${stack}`,
  ClusterUnproven: ({ cluster, stack, time }: With<"cluster" | "stack" | "time">) =>
    `cluster ${cluster} has not yet reported it healthy for ${time} in stack ${stack}`,
  ClusterSkipped: ({ cluster, parts }: With<"cluster" | "parts">) =>
    `cluster ${cluster} reports that ${parts.join("")}`,
} satisfies Wordings;
