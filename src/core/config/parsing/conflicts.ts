import type { Problem } from "../../base/problem.ts";
import { type Json, listAt, objectAt, type Step, textAt, valueAt } from "../../object/json.ts";
import { findStackBranches, isSameRef } from "../values/git.ts";
import { parseListen } from "../values/network.ts";
import { findSourceConflicts } from "../values/source-keys.ts";
import { CHECK_TEXT } from "../values/text.ts";
import { findHealthFaults, findKindFaults } from "./kind-conflicts.ts";
import type { LocatedYaml } from "./locations.ts";
import { findPullRequestFaults } from "./pull-request-conflicts.ts";
import { findOrderConflicts } from "./stack-order.ts";

interface Conflict {
  readonly path: readonly Step[];
  readonly what: string;
  readonly expected: string;
}

/**
 * Finds keys that contradict each other. Works on the text's own values, so that these problems are told
 * together with those of single keys.
 */
export function findConflicts(yaml: LocatedYaml): readonly Problem[] {
  const stacks = listAt(yaml.json, "stacks");
  return [
    ...findSameNames(stacks),
    ...findRenameFaults(stacks),
    ...findOrderConflicts(yaml.json, stacks),
    ...findLedgerFaults(yaml.json, stacks),
    ...findPullRequestFaults(yaml.json, stacks),
    ...stacks.flatMap(findStackFaults),
    ...stacks.flatMap(findSourceConflicts),
    ...stacks.flatMap(findHealthFaults),
    ...stacks.flatMap((stack, index) =>
      (["modes", "secrets.templates"] as const)
        .flatMap((list) => findKindFaults(stack, index, list))
        .flatMap(({ faults }) => faults),
    ),
    ...findSamePorts(yaml.json),
    ...findHookFaults(yaml.json),
    ...findIdleClusterKeys(yaml.json),
  ].map(({ path, what, expected }) => ({ where: yaml.valuePlace(path), what, expected }));
}

function findSameNames(stacks: readonly Json[]): readonly Conflict[] {
  const names = stacks.map((stack) => textAt(stack, "name"));
  return names.flatMap((name, index) =>
    name !== undefined && names.indexOf(name) < index
      ? [
          {
            path: ["stacks", index, "name"],
            what: `stacks[${index}].name is already used by stacks[${names.indexOf(name)}]`,
            expected: "a unique name",
          },
        ]
      : [],
  );
}

/** Rule G2: a report must not become desired state, so a ledger is never a branch that any stack reads. */
function findLedgerFaults(config: Json, stacks: readonly Json[]): readonly Conflict[] {
  const branches = stacks.map((stack, index) => findStackBranches(config, stack, index));
  return branches.flatMap((mine) =>
    branches
      .filter((other) => other.url === mine.url && isSameRef(mine.ledger, other.source))
      .slice(0, 1)
      .map((other) => ({
        path: ["stacks", mine.index, "reports", "branch"],
        what: `stacks[${mine.index}].reports.branch conflicts with the source branch of stacks[${other.index}] in the same repository`,
        expected:
          "a dedicated branch: the names must differ, and neither may be a path prefix of the other",
      })),
  );
}

function findStackFaults(stack: Json, index: number): readonly Conflict[] {
  const found: Conflict[] = [];
  if (
    textAt(stack, "source", "tokenFile") !== undefined &&
    textAt(stack, "source", "tokenEnv") !== undefined
  ) {
    found.push({
      path: ["stacks", index, "source", "tokenEnv"],
      what: `stacks[${index}].source sets both tokenFile and tokenEnv`,
      expected: "only one of them",
    });
  }
  const source = CHECK_TEXT.folder(textAt(stack, "source", "path") ?? ".");
  const reports = CHECK_TEXT.folder(textAt(stack, "reports", "path") ?? "drift-reports");
  if (
    source.ok &&
    reports.ok &&
    reports.value !== "." &&
    `${source.value}/`.startsWith(`${reports.value}/`)
  ) {
    found.push({
      path: ["stacks", index, "source", "path"],
      what: `stacks[${index}].source.path is inside reports.path, where manifests are not synced`,
      expected: "a folder outside reports.path",
    });
  }
  return found;
}

function findSamePorts(config: Json): readonly Conflict[] {
  const page = parseListen(textAt(config, "agent", "page") ?? "127.0.0.1:8080");
  const probes = parseListen(textAt(config, "agent", "probes") ?? "0.0.0.0:8081");
  // Port 0 is another one each time.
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

/** Who names a cluster and then another way to it is to hear which one counts. */
function findIdleClusterKeys(config: Json): readonly Conflict[] {
  const connect = textAt(config, "cluster", "connect") ?? "";
  if (connect !== "in-cluster" && connect !== "embedded") return [];
  return ["kubeconfig", "context"]
    .filter((key) => valueAt(config, "cluster", key) !== undefined)
    .map((key) => ({
      path: ["cluster", key],
      what: `cluster.${key} has no effect with connect: ${connect}`,
      expected: "the key to be removed, or connect: kubeconfig",
    }));
}

/** An earlier name that cannot be one. */
interface RenameFault {
  readonly path: readonly Step[];
  readonly what: string;
  readonly expected: string;
}

/** A stack takes over all that carries its earlier names, and deletes what Git does not have of it: such a name is nobody else's. */
function findRenameFaults(stacks: readonly Json[]): readonly RenameFault[] {
  const taken = new Map<string, string>();
  for (const [index, stack] of stacks.entries()) {
    taken.set(textAt(stack, "name") ?? "", `stacks[${index}].name`);
  }
  return stacks.flatMap((stack, index) =>
    listAt(stack, "renamedFrom").flatMap((name, place): readonly RenameFault[] => {
      if (typeof name !== "string") return [];
      const own = `stacks[${index}].renamedFrom[${place}]`;
      const other = taken.get(name);
      if (other === undefined) {
        taken.set(name, own);
        return [];
      }
      const path = ["stacks", index, "renamedFrom", place];
      return [
        {
          path,
          what: `${own} is already used by ${other}`,
          expected: "a former stack name that is not used elsewhere",
        },
      ];
    }),
  );
}

interface HookFault {
  readonly path: readonly Step[];
  readonly what: string;
  readonly expected: string;
}

/** Finds what is missing in `agent.hooks`, and what contradicts the other addresses. */
function findHookFaults(config: Json): readonly HookFault[] {
  const hooks = objectAt(config, "agent", "hooks");
  return hooks === undefined ? [] : [...findSecretFaults(hooks), ...findPortFaults(config, hooks)];
}

/** Without a secret anybody could say that something happened. */
function findSecretFaults(hooks: Json): readonly HookFault[] {
  const hasFile = valueAt(hooks, "secretFile") !== undefined;
  const hasVariable = valueAt(hooks, "secretEnv") !== undefined;
  if (hasFile && hasVariable) {
    return [
      {
        path: ["agent", "hooks", "secretEnv"],
        what: "agent.hooks sets both secretFile and secretEnv",
        expected: "only one of them",
      },
    ];
  }
  if (hasFile || hasVariable) return [];
  return [
    {
      path: ["agent", "hooks"],
      what: "agent.hooks has no secret",
      expected: "secretFile or secretEnv: unsigned webhooks are rejected",
    },
  ];
}

function findPortFaults(config: Json, hooks: Json): readonly HookFault[] {
  const own = parseListen(textAt(hooks, "listen") ?? "0.0.0.0:8082");
  const others = [
    { key: "agent.page", port: parseListen(textAt(config, "agent", "page") ?? "127.0.0.1:8080") },
    { key: "agent.probes", port: parseListen(textAt(config, "agent", "probes") ?? "0.0.0.0:8081") },
  ];
  // Port 0 is another one each time.
  if (own === undefined || own.port === 0) return [];
  const isWritten = valueAt(hooks, "listen") !== undefined;
  return others
    .filter(({ port }) => port?.port === own.port)
    .slice(0, 1)
    .map(({ key }) => ({
      path: ["agent", "hooks", ...(isWritten ? ["listen"] : [])],
      what: `agent.hooks.listen and ${key} have the same port`,
      expected: "different ports",
    }));
}
