import type { Problem } from "../../model/base/problem.ts";
import { type Json, listAt, objectAt, textAt, valueAt } from "../../model/object/json.ts";
import { isSshUrl } from "../git/address.ts";
import { DEFAULTS } from "../values/defaults.ts";
import { findStackBranches, refsCollide } from "../values/git.ts";
import type { ListenAddress } from "../values/network.ts";
import { parseListen } from "../values/network.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { type Conflict, conflictAt, describeConflict, fileAndEnvConflict } from "./issues.ts";
import { checkKindEntries, findHealthConflicts } from "./kind-conflicts.ts";
import type { LocatedYaml } from "./locations.ts";
import { findPullRequestConflicts } from "./pull-request-conflicts.ts";
import { findOrderConflicts } from "./stack-order.ts";

/**
 * Finds keys that contradict each other. It reads the raw YAML, so that conflicts are reported even
 * if the schema rejects other keys.
 */
export function findConflicts(yaml: LocatedYaml, stackPrefix?: string): readonly Problem[] {
  const stacks = listAt(yaml.json, "stacks");
  return [
    ...findDuplicateNames(stacks),
    ...findRenameConflicts(stacks),
    ...findOrderConflicts(yaml.json, stacks),
    ...findReportBranchConflicts(yaml.json, stacks),
    ...findPullRequestConflicts(yaml.json, stacks),
    ...stacks.flatMap(findTokenAndFolderConflicts),
    ...stacks.flatMap(findSourceConflicts),
    ...stacks.flatMap(findPruneConflicts),
    ...stacks.flatMap(findHealthConflicts),
    ...stacks.flatMap((stack, index) =>
      (["modes", "secrets.templates"] as const)
        .flatMap((list) => checkKindEntries(stack, index, list))
        .flatMap(({ conflicts }) => conflicts),
    ),
    ...findPortConflicts(yaml.json),
    ...findWebhookConflicts(yaml.json),
    ...findUnusedClusterKeys(yaml.json),
  ].map((conflict) => describeConflict(conflict, yaml, stackPrefix));
}

function findDuplicateNames(stacks: readonly Json[]): readonly Conflict[] {
  const names = stacks.map((stack) => textAt(stack, "name"));
  return names.flatMap((name, index) =>
    name !== undefined && names.indexOf(name) < index
      ? [
          conflictAt(
            ["stacks", index, "name"],
            `is already used by stacks[${names.indexOf(name)}]`,
            "a unique name",
          ),
        ]
      : [],
  );
}

/**
 * Finds report branches that collide with a source branch. Drift reports that were pushed to a
 * source branch would be synced to the cluster.
 */
function findReportBranchConflicts(config: Json, stacks: readonly Json[]): readonly Conflict[] {
  const branches = stacks.map((stack, index) => findStackBranches(config, stack, index));
  return branches.flatMap((stackBranches) =>
    branches
      .filter(
        (other) =>
          other.repository === stackBranches.repository &&
          refsCollide(stackBranches.reportBranch, other.sourceBranch),
      )
      .slice(0, 1)
      .map((other) =>
        conflictAt(
          ["stacks", stackBranches.index, "reports", "branch"],
          `conflicts with the source branch of stacks[${other.index}] in the same repository`,
          "a dedicated branch: the names must differ, and neither may be a path prefix of the other",
        ),
      ),
  );
}

/**
 * Reports a source with both `tokenFile` and `tokenEnv`, and a source folder inside the reports
 * folder.
 */
function findTokenAndFolderConflicts(stack: Json, index: number): readonly Conflict[] {
  const conflicts: Conflict[] = [];
  if (
    textAt(stack, "source", "tokenFile") !== undefined &&
    textAt(stack, "source", "tokenEnv") !== undefined
  ) {
    conflicts.push(fileAndEnvConflict(["stacks", index, "source"], "token"));
  }
  const source = STRING_CHECKS.folder(textAt(stack, "source", "path") ?? DEFAULTS.sourcePath);
  const reports = STRING_CHECKS.folder(textAt(stack, "reports", "path") ?? DEFAULTS.reportPath);
  if (
    source.ok &&
    reports.ok &&
    reports.value !== "." &&
    `${source.value}/`.startsWith(`${reports.value}/`)
  ) {
    conflicts.push(
      conflictAt(
        ["stacks", index, "source", "path"],
        "is inside reports.path, where manifests are not synced",
        "a folder outside reports.path",
      ),
    );
  }
  return conflicts;
}

function parseListenOrDefault(
  addressText: string | undefined,
  fallback: ListenAddress,
): ListenAddress | undefined {
  return addressText === undefined ? fallback : parseListen(addressText);
}

function addressesOf(config: Json): Record<"page" | "probes", ListenAddress | undefined> {
  return {
    page: parseListenOrDefault(textAt(config, "agent", "page"), DEFAULTS.page),
    probes: parseListenOrDefault(textAt(config, "agent", "probes"), DEFAULTS.probes),
  };
}

function findPortConflicts(config: Json): readonly Conflict[] {
  const { page, probes } = addressesOf(config);
  // Port 0 picks a free port, so it never collides.
  if (page === undefined || page.port !== probes?.port || page.port === 0) return [];
  const key = valueAt(config, "agent", "probes") === undefined ? "page" : "probes";
  return [
    {
      path: ["agent", key],
      what: "agent.page and agent.probes have the same port",
      expected: "different ports",
    },
  ];
}

/**
 * Rejects `kubeconfig` and `context` if `connect` ignores them, because Lockstep would not connect
 * to the cluster that they name.
 */
function findUnusedClusterKeys(config: Json): readonly Conflict[] {
  const connect = textAt(config, "cluster", "connect") ?? "";
  if (connect !== "in-cluster" && connect !== "embedded") return [];
  return ["kubeconfig", "context"]
    .filter((key) => valueAt(config, "cluster", key) !== undefined)
    .map((key) =>
      conflictAt(
        ["cluster", key],
        `has no effect with connect: ${connect}`,
        "the key to be removed, or connect: kubeconfig",
      ),
    );
}

/**
 * Finds names in `renamedFrom` that are already in use. A stack takes over, and may prune, all
 * objects labelled with its former names.
 */
function findRenameConflicts(stacks: readonly Json[]): readonly Conflict[] {
  const usedNames = new Map<string, string>();
  for (const [index, stack] of stacks.entries()) {
    usedNames.set(textAt(stack, "name") ?? "", `stacks[${index}].name`);
  }
  return stacks.flatMap((stack, index) =>
    listAt(stack, "renamedFrom").flatMap((name, position): readonly Conflict[] => {
      if (typeof name !== "string") return [];
      const usedBy = usedNames.get(name);
      if (usedBy === undefined) {
        usedNames.set(name, `stacks[${index}].renamedFrom[${position}]`);
        return [];
      }
      const expected = "a former stack name that is not used elsewhere";
      return [
        conflictAt(
          ["stacks", index, "renamedFrom", position],
          `is already used by ${usedBy}`,
          expected,
        ),
      ];
    }),
  );
}

/** Checks that `agent.hooks` has a secret and a port of its own. */
function findWebhookConflicts(config: Json): readonly Conflict[] {
  const webhooks = objectAt(config, "agent", "hooks");
  return webhooks === undefined
    ? []
    : [...findWebhookSecretConflicts(webhooks), ...findWebhookPortConflicts(config, webhooks)];
}

/** Checks that exactly one webhook secret is set. It is required to authenticate webhooks. */
function findWebhookSecretConflicts(webhooks: Json): readonly Conflict[] {
  const hasFile = valueAt(webhooks, "secretFile") !== undefined;
  const hasVariable = valueAt(webhooks, "secretEnv") !== undefined;
  if (hasFile && hasVariable) return [fileAndEnvConflict(["agent", "hooks"], "secret")];
  if (hasFile || hasVariable) return [];
  return [
    conflictAt(
      ["agent", "hooks"],
      "has no secret",
      "secretFile or secretEnv: unsigned webhooks are rejected",
    ),
  ];
}

function findWebhookPortConflicts(config: Json, webhooks: Json): readonly Conflict[] {
  const webhookAddress = parseListenOrDefault(textAt(webhooks, "listen"), DEFAULTS.webhooks);
  // Port 0 picks a free port, so it never collides.
  if (webhookAddress === undefined || webhookAddress.port === 0) return [];
  const isExplicit = valueAt(webhooks, "listen") !== undefined;
  return Object.entries(addressesOf(config))
    .filter(([, other]) => other?.port === webhookAddress.port)
    .slice(0, 1)
    .map(([key]) => ({
      path: ["agent", "hooks", ...(isExplicit ? ["listen"] : [])],
      what: `agent.hooks.listen and agent.${key} have the same port`,
      expected: "different ports",
    }));
}

/** Finds keys of a stack's `source` that contradict each other or would be silently ignored. */
function findSourceConflicts(stack: Json, index: number): readonly Conflict[] {
  function definedKeys(...keys: readonly string[]): readonly string[] {
    return keys.filter((key) => valueAt(stack, "source", key) !== undefined);
  }
  function conflict(key: string, what: string, expected: string): Conflict {
    return conflictAt(["stacks", index, "source", key], what, expected);
  }
  const conflicts = isSshUrl(textAt(stack, "source", "url") ?? "")
    ? definedKeys("username", "tokenFile", "tokenEnv", "caFile").map((key) =>
        conflict(key, "has no effect with an SSH URL", "sshKeyFile and knownHostsFile instead"),
      )
    : definedKeys("sshKeyFile", "knownHostsFile").map((key) =>
        conflict(key, "needs an SSH URL", "git@host:path or ssh://host/path in source.url"),
      );
  if (definedKeys("ignore").length > 0 && textAt(stack, "source", "conventions") === "argocd") {
    conflicts.push(
      conflict("ignore", "has no effect with conventions: argocd", "conventions: flux"),
    );
  }
  if (definedKeys("secretRef").length > 0) {
    conflicts.push(
      ...definedKeys("tokenFile", "tokenEnv", "githubApp", "sshKeyFile").map((key) =>
        conflict(key, "cannot be combined with source.secretRef", "only one of them"),
      ),
    );
  }
  const [refKey, ...otherRefKeys] = definedKeys("tag", "semver", "commit", "revision", "artifact");
  if (refKey === undefined) return conflicts;
  // `branch` is allowed with `commit`: Lockstep searches that branch for the commit if the server
  // does not serve commits by SHA.
  for (const key of refKey === "commit"
    ? otherRefKeys
    : [...otherRefKeys, ...definedKeys("branch")]) {
    conflicts.push(conflict(key, `cannot be combined with source.${refKey}`, "only one of them"));
  }
  if (valueAt(stack, "reports", "pullRequest") !== undefined) {
    conflicts.push(
      conflict(
        refKey,
        "cannot be combined with reports.pullRequest: a merge would not change the synced commit",
        "source.branch instead, or no reports.pullRequest",
      ),
    );
  }
  return conflicts;
}

/**
 * Rejects `prune.allowKinds` together with its alias `protected`. If they were merged, a forgotten
 * `protected` would allow deletes that `allowKinds` does not show.
 */
function findPruneConflicts(stack: Json, index: number): readonly Conflict[] {
  const keys = ["allowKinds", "protected"];
  if (keys.some((key) => valueAt(stack, "prune", key) === undefined)) return [];
  return [
    conflictAt(
      ["stacks", index, "prune", "protected"],
      "cannot be combined with prune.allowKinds, of which it is an alias",
      "only allowKinds, with every protected kind that Lockstep may delete",
    ),
  ];
}
