import type { Declaration } from "../../../src/core/children/declarations/declarations.ts";
import { buildStackTree, type StackTree } from "../../../src/core/children/tree.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";

export const PARENT_URL = "https://git.example/team/platform.git";

/** The declaration of a child stack, as a file of the parent `prod` would have it. */
export function declare(name: string, spec: JsonObject = {}): Declaration {
  const file = `prod/${name}.yaml`;
  const fullSpec = { source: { path: "apps/x" }, ...spec };
  return { name, spec: fullSpec, file, where: `${file}:1:1`, problems: [] };
}

/**
 * Builds the tree for two configured stacks: `prod`, which has these settings, and `infra`.
 * `declarationsByParent` lists the children that each stack declares.
 */
export function treeOf(
  settings: JsonObject,
  declarationsByParent: Readonly<Record<string, readonly Declaration[]>>,
  previous?: StackTree,
): StackTree {
  const { source, children, ...otherSettings } = settings;
  const prod = {
    name: "prod",
    source: Object.assign({ url: PARENT_URL, path: "prod" }, source),
    children: Object.assign({ from: ["lockstep"] }, children),
    ...otherSettings,
  };
  const infra = {
    name: "infra",
    renamedFrom: ["base"],
    source: { url: PARENT_URL, path: "infra" },
  };
  const config = { cluster: { name: "demo", connect: "kubeconfig" }, stacks: [prod, infra] };
  const parsed = parseConfig(JSON.stringify(config), "agent.config.yaml");
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return buildStackTree({
    configured: parsed.value.config.stacks,
    agentNamespace: "lockstep-system",
    memos: new Memos(),
    declarationsOf: ({ name }) => ({
      children: declarationsByParent[name] ?? [],
      isComplete: true,
    }),
    previous,
  });
}

/**
 * The child `db` that a parent with these settings declares with `spec`, and the declaration's
 * errors.
 */
export function childOf(parent: JsonObject, spec: JsonObject) {
  const child = treeOf(parent, { prod: [declare("db", spec)] }).byName.get("db");
  if (child === undefined) throw new Error("the child was rejected");
  return { child, errors: child.parent?.invalid?.problems.map(({ what }) => what) ?? [] };
}
