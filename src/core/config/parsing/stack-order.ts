import { type Json, listAt, objectAt, textAt, valueAt } from "../../model/object/json.ts";
import { findStronglyConnectedComponents } from "../../rollout/graph/order/components.ts";
import { isRemoteUrl } from "../git/address.ts";
import { findStackBranches, refsCollide, type StackBranches } from "../values/git.ts";
import { type Conflict, conflictAt } from "./issues.ts";

/** Checks `dependsOn` and `promote` against the other stacks. */
export function findOrderConflicts(config: Json, stacks: readonly Json[]): readonly Conflict[] {
  const stackEntries = stacks.map((stack, index) => ({
    stack,
    ...findStackBranches(config, stack, index),
  }));
  return [
    ...findDependencyConflicts(stacks),
    ...stackEntries.flatMap((stackEntry) => {
      const conflict = findPromotionConflict(stackEntry, stackEntries);
      if (conflict === undefined) return [];
      return [
        conflictAt(["stacks", stackEntry.index, "promote"], conflict.what, conflict.expected),
      ];
    }),
  ];
}

function findDependencyConflicts(stacks: readonly Json[]): readonly Conflict[] {
  const names = stacks.map((stack) => textAt(stack, "name") ?? "");
  const conflicts: Conflict[] = [];
  const graph = new Map<string, string[]>(names.map((name) => [name, []]));
  for (const [index, name] of names.entries()) {
    for (const [position, target] of listAt(stacks[index], "dependsOn").entries()) {
      if (typeof target !== "string") continue;
      if (target !== name && graph.has(target)) graph.get(name)?.push(target);
      else {
        conflicts.push(
          conflictAt(
            ["stacks", index, "dependsOn", position],
            `names ${target === name ? "the stack itself" : "an unknown stack"}`,
            "the name of another stack in this file",
          ),
        );
      }
    }
  }
  for (const cycle of findStronglyConnectedComponents(graph).filter(({ length }) => length > 1)) {
    const index = names.findIndex((name) => cycle.includes(name));
    conflicts.push(
      conflictAt(
        ["stacks", index, "dependsOn"],
        `is part of a cycle between the stacks ${cycle.toSorted().join(", ")}`,
        "one of their dependencies to be removed",
      ),
    );
  }
  return conflicts;
}

type StackEntry = StackBranches & { readonly stack: Json };

function findPromotionConflict(
  stackEntry: StackEntry,
  stackEntries: readonly StackEntry[],
): Omit<Conflict, "path"> | undefined {
  const branch = textAt(stackEntry.stack, "promote", "branch");
  if (branch === undefined) return undefined;
  if (!isRemoteUrl(textAt(stackEntry.stack, "source", "url") ?? "")) {
    return { what: "requires a remote repository", expected: "an HTTPS or SSH URL in source.url" };
  }
  const inSameRepository = stackEntries.filter(
    ({ repository }) => repository === stackEntry.repository,
  );
  const hasNonBranchRef = NON_BRANCH_REF_KEYS.some(
    (key) => valueAt(stackEntry.stack, "source", key) !== undefined,
  );
  const reservedBranches = inSameRepository.flatMap(({ reportBranch, pullRequestBranch }) => [
    reportBranch,
    pullRequestBranch,
  ]);
  if (
    [...reservedBranches, ...(hasNonBranchRef ? [] : [stackEntry.sourceBranch])].some((each) =>
      refsCollide(each, branch),
    )
  ) {
    return {
      what: "conflicts with the stack's source branch or with a branch for reports",
      expected: "the branch that the next cluster follows",
    };
  }
  if (
    valueAt(stackEntry.stack, "promote", "pullRequest") === true &&
    objectAt(stackEntry.stack, "reports", "pullRequest") === undefined
  ) {
    return {
      what: "opens pull requests, but the stack has no forge",
      expected: "the forge and its token in reports.pullRequest",
    };
  }
  const firstWithSameBranch = inSameRepository.find(
    ({ stack }) => textAt(stack, "promote", "branch") === branch,
  );
  if (
    firstWithSameBranch === undefined ||
    promotionSettingsKey(firstWithSameBranch) === promotionSettingsKey(stackEntry)
  ) {
    return undefined;
  }
  return {
    what: `has the same branch as stacks[${firstWithSameBranch.index}].promote, but other settings`,
    expected: "the same source ref, after and pullRequest, because they are promoted together",
  };
}

const NON_BRANCH_REF_KEYS = ["tag", "semver", "commit", "revision", "artifact"];

function promotionSettingsKey({ stack, sourceBranch }: StackEntry): string {
  return JSON.stringify([
    sourceBranch,
    ...NON_BRANCH_REF_KEYS.map((key) => valueAt(stack, "source", key)),
    valueAt(stack, "promote", "after"),
    valueAt(stack, "promote", "pullRequest") ?? false,
  ]);
}
