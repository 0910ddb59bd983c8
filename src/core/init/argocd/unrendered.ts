import { type Declarations, declareToolObject } from "../../children/declarations/declarations.ts";
import { buildStackTree } from "../../children/tree.ts";
import { manifestOfRoot } from "../../compat/roots.ts";
import { readToolObject, TOOLS } from "../../compat/tools/tools.ts";
import type { AgentConfig, StackConfig } from "../../config/agent-config.ts";
import { ROOTS_FILE } from "../../config/roots.ts";
import { Memos } from "../../model/base/memoize.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import type { ArgoInstallation } from "./installation.ts";
import type { RenderedTree } from "./selection.ts";

/** The tree of a draft whose repository cannot be read. All live objects stand in for what Git declares. */
export function buildUnrenderedTree(
  { stacks: configured, agent }: AgentConfig,
  { applications, live }: ArgoInstallation,
): RenderedTree {
  const location = { file: ROOTS_FILE, line: 1, column: 1 };
  const toolObjects = applications.flatMap(({ id, body: liveBody }) => {
    const spec: JsonObject = objectAt(liveBody, "spec") ?? {};
    const body = manifestOfRoot({ ...id, spec });
    const manifest = { id, apiVersion: "argoproj.io/v1alpha1", body, location };
    return readToolObject(manifest, [TOOLS.argocd], id.namespace) ?? [];
  });
  const declarations = {
    children: toolObjects.flatMap(declareToolObject),
    toolObjects,
    isComplete: true,
  };
  function declarationsOf({ parent }: StackConfig): Declarations | undefined {
    return parent === undefined ? declarations : undefined;
  }
  const tree = buildStackTree({
    configured,
    declarationsOf,
    agentNamespace: agent.namespace,
    memos: new Memos(),
    liveArgoOf: () => live,
  });
  return { tree, declarationsOf };
}
