import { CONVENTIONS } from "../../catalogue/delivery/tool-names.ts";
import { hasTrait } from "../../catalogue/profiles/traits.ts";
import { isWithin } from "../../manifests/files/source-tree.ts";
import type { Problem } from "../../model/base/problem.ts";
import { findStronglyConnectedComponents } from "../../rollout/graph/order/components.ts";
import { isSshUrl } from "../git/address.ts";
import { toolOfRoot } from "../roots.ts";
import { DEFAULTS } from "../values/defaults.ts";
import { type ListenAddress, parseListen } from "../values/network.ts";
import { STRING_CHECKS } from "../values/text.ts";
import {
  findAdoptBranchConflicts,
  findBranchConflicts,
  listStackBranches,
  NON_BRANCH_REF_KEYS,
} from "./branch-conflicts.ts";
import { describeConflict } from "./issues.ts";
import { findKindConflicts } from "./kind-conflicts.ts";
import type { LocatedYaml } from "./locations.ts";
import { findPullRequestConflicts } from "./pull-request-conflicts.ts";
import { type Conflicts, RawValue } from "./raw-value.ts";

/**
 * Finds keys that contradict each other. It reads the raw YAML, so that conflicts are reported even
 * if the schema rejects other keys.
 */
export function findConflicts(yaml: LocatedYaml, stackPrefix?: string): readonly Problem[] {
  const conflicts = findInConfig(new RawValue(yaml.json));
  return Array.from(conflicts, (conflict) => describeConflict(conflict, yaml, stackPrefix));
}

function* findInConfig(config: RawValue): Conflicts {
  yield* findNameConflicts(config.at("stacks").items);
  yield* findDependencyConflicts(config.at("stacks").items);
  const allBranches = listStackBranches(config);
  for (const branches of allBranches) {
    const { stack } = branches;
    yield* findBranchConflicts(branches, allBranches);
    yield* findPullRequestConflicts(stack);
    yield* findAdoptBranchConflicts(branches, allBranches);
    yield* findTokenAndFolderConflicts(stack);
    yield* findSourceConflicts(stack);
    yield* findPruneConflicts(stack.at("prune"));
    yield* findKindConflicts(stack);
    yield* findRootConflicts(stack);
  }
  yield* findListenerConflicts(config.at("agent"));
  yield* findLoginConflicts(config.at("agent"));
  yield* findUnusedClusterKeys(config.at("cluster"));
}

/**
 * Finds repeated names, and names in `renamedFrom` that are already in use. A stack takes over, and
 * may prune, all objects labelled with its former names.
 */
function* findNameConflicts(stacks: readonly RawValue[]): Conflicts {
  const names = stacks.map((stack) => stack.text("name"));
  const usedNames = new Map(names.map((name = "", index) => [name, `stacks[${index}].name`]));
  for (const [index, stack] of stacks.entries()) {
    const first = names.indexOf(names[index]);
    if (names[index] !== undefined && first < index) {
      yield stack.at("name").conflict(`is already used by stacks[${first}]`, "a unique name");
    }
    for (const [position, item] of stack.at("renamedFrom").items.entries()) {
      const name = item.text();
      if (name === undefined) continue;
      const usedBy = usedNames.get(name);
      const expected = "a former stack name that is not used elsewhere";
      if (usedBy === undefined) usedNames.set(name, `stacks[${index}].renamedFrom[${position}]`);
      else yield item.conflict(`is already used by ${usedBy}`, expected);
    }
  }
}

function* findRootConflicts(stack: RawValue): Conflicts {
  const children = stack.at("children");
  const unread = children
    .at("roots")
    .items.map((each) => toolOfRoot(each.text("kind") ?? ""))
    .find((tool) => !children.at("from").items.some((each) => each.text() === tool));
  if (unread !== undefined) {
    yield* children.reject(["roots"], "would not be read", `${unread} in children.from`);
  }
  if (stack.has("applicationSet", "resourceSet")) {
    yield* children.reject(["roots"], "cannot be combined with a set", "only one of them");
  }
}

/** Checks `dependsOn` against the other stacks. */
function* findDependencyConflicts(stacks: readonly RawValue[]): Conflicts {
  const graph = new Map<string, string[]>(stacks.map((stack) => [stack.text("name") ?? "", []]));
  for (const stack of stacks) {
    const name = stack.text("name") ?? "";
    for (const item of stack.at("dependsOn").items) {
      const target = item.text();
      if (target === undefined) continue;
      const what = `names ${target === name ? "the stack itself" : "an unknown stack"}`;
      if (target !== name && graph.has(target)) graph.get(name)?.push(target);
      else yield item.conflict(what, "the name of another stack in this file");
    }
  }
  for (const cycle of findStronglyConnectedComponents(graph).filter(({ length }) => length > 1)) {
    const first = stacks.find((stack) => cycle.includes(stack.text("name") ?? ""));
    const what = `is part of a cycle between the stacks ${cycle.toSorted().join(", ")}`;
    const expected = "one of their dependencies to be removed";
    if (first !== undefined) yield first.at("dependsOn").conflict(what, expected);
  }
}

/**
 * Reports a source with both `tokenFile` and `tokenEnv`, and a source folder inside the reports
 * folder.
 */
function* findTokenAndFolderConflicts(stack: RawValue): Conflicts {
  if (["tokenFile", "tokenEnv"].every((key) => stack.text("source", key) !== undefined)) {
    yield* stack.at("source").rejectFileAndEnv("token");
  }
  const source = STRING_CHECKS.folder(stack.text("source", "path") ?? DEFAULTS.sourcePath);
  const reports = STRING_CHECKS.folder(stack.text("reports", "path") ?? DEFAULTS.reportPath);
  if (source.ok && reports.ok && reports.value !== "." && isWithin(source.value, reports.value)) {
    const what = "is inside reports.path, where manifests are not synced";
    yield stack.at("source", "path").conflict(what, "a folder outside reports.path");
  }
}

/** Finds keys of a stack's `source` that contradict each other or would be silently ignored. */
function* findSourceConflicts(stack: RawValue): Conflicts {
  const source = stack.at("source");
  if (isSshUrl(source.text("url") ?? "")) {
    const keys = ["username", "tokenFile", "tokenEnv", "caFile"];
    yield* source.reject(
      keys,
      "has no effect with an SSH URL",
      "sshKeyFile and knownHostsFile instead",
    );
  } else {
    const expected = "git@host:path or ssh://host/path in source.url";
    yield* source.reject(["sshKeyFile", "knownHostsFile"], "needs an SSH URL", expected);
  }
  const conventions = CONVENTIONS.find((each) => each === source.text("conventions"));
  if (conventions !== undefined && !hasTrait(conventions, "readsSourceIgnore")) {
    const what = `has no effect with conventions: ${conventions}`;
    yield* source.reject(["ignore"], what, "conventions: flux");
  }
  if (source.has("secretRef")) {
    const keys = ["tokenFile", "tokenEnv", "githubApp", "sshKeyFile"];
    yield* source.reject(keys, "cannot be combined with source.secretRef", "only one of them");
  }

  const [refKey, ...otherRefKeys] = NON_BRANCH_REF_KEYS.filter((key) => source.has(key));
  if (refKey === undefined) return;
  // `branch` is allowed with `commit`: Lockstep searches that branch for the commit if the server
  // does not serve commits by SHA.
  const excludedKeys = refKey === "commit" ? otherRefKeys : [...otherRefKeys, "branch"];
  yield* source.reject(
    excludedKeys,
    `cannot be combined with source.${refKey}`,
    "only one of them",
  );
  if (stack.at("reports").has("pullRequest")) {
    const what =
      "cannot be combined with reports.pullRequest: a merge would not change the synced commit";
    yield source.at(refKey).conflict(what, "source.branch instead, or no reports.pullRequest");
  }
}

/**
 * Rejects `prune.allowKinds` together with its alias `protected`. If they were merged, a forgotten
 * `protected` would allow deletes that `allowKinds` does not show.
 */
function* findPruneConflicts(prune: RawValue): Conflicts {
  if (!prune.has("allowKinds")) return;
  const what = "cannot be combined with prune.allowKinds, of which it is an alias";
  const expected = "only allowKinds, with every protected kind that Lockstep may delete";
  yield* prune.reject(["protected"], what, expected);
}

function* findLoginConflicts(agent: RawValue): Conflicts {
  const publicPage = agent.at("publicPage");
  if (publicPage.value === true && agent.has("auth")) {
    yield publicPage.conflict("cannot be combined with agent.auth", "only one of them");
  }
}

/** Checks that each listener has a port of its own, and that `agent.hooks` has a secret. */
function* findListenerConflicts(agent: RawValue): Conflicts {
  const hooks = agent.at("hooks");
  const page = portOf(agent.text("page"), DEFAULTS.page);
  const probes = portOf(agent.text("probes"), DEFAULTS.probes);
  const expected = "different ports";
  if (page !== undefined && page === probes) {
    const { path } = agent.at(agent.has("probes") ? "probes" : "page");
    yield { path, what: "agent.page and agent.probes have the same port", expected };
  }
  if (!hooks.isMapping) return;
  // Exactly one secret must be set. It is required to authenticate webhooks.
  yield* hooks.rejectFileAndEnv("secret");
  if (!hooks.has("secretFile", "secretEnv")) {
    yield hooks.conflict(
      "has no secret",
      "secretFile or secretEnv: unsigned webhooks are rejected",
    );
  }
  const port = portOf(hooks.text("listen"), DEFAULTS.webhooks);
  if (port !== undefined && [page, probes].includes(port)) {
    const what = `agent.hooks.listen and agent.${port === page ? "page" : "probes"} have the same port`;
    yield { path: hooks.at("listen").path, what, expected };
  }
}

/** `undefined` for an invalid address, and for port 0, which picks a free port and so never collides. */
function portOf(address: string | undefined, fallback: ListenAddress): number | undefined {
  return (address === undefined ? fallback : parseListen(address))?.port || undefined;
}

/**
 * Rejects `kubeconfig` and `context` if `connect` ignores them, because Lockstep would not connect
 * to the cluster that they name.
 */
function* findUnusedClusterKeys(cluster: RawValue): Conflicts {
  const connect = cluster.text("connect");
  if (connect !== "in-cluster" && connect !== "embedded") return;
  const expected = "the key to be removed, or connect: kubeconfig";
  yield* cluster.reject(
    ["kubeconfig", "context"],
    `has no effect with connect: ${connect}`,
    expected,
  );
}
