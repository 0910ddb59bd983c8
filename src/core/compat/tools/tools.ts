import type { ToolName } from "../../catalogue/delivery/tool-names.ts";
import { ARGO_CD } from "../../compat/argocd/argocd.ts";
import { checkFields } from "../../compat/fields.ts";
import { FLUX } from "../../compat/flux/flux.ts";
import { replacedIdOf } from "../../compat/flux/replaced-object.ts";
import { findSecretsAndProblems } from "../../compat/secrets.ts";
import type { Tool, ToolObject } from "../../compat/tool.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { formatLocation, type ParsedManifest } from "../../manifests/manifest.ts";
import { readLabels } from "../../manifests/stack-labels.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";

export const TOOLS: Readonly<Record<ToolName, Tool>> = { flux: FLUX, argocd: ARGO_CD };

/** The GitOps tools (Flux, Argo CD) that `children.from` lists. */
export function toolsNamed(from: readonly string[] = []): readonly Tool[] {
  return Object.values(TOOLS).filter(({ name }) => from.includes(name));
}

/** The tools in the `children.from` of a stack or any of its ancestors. */
export function ownAndInheritedTools({ children, parent }: StackConfig): readonly Tool[] {
  return toolsNamed([...(children?.from ?? []), ...(parent?.tools ?? [])]);
}

/** The tools that may still reconcile a stack. */
export function predecessorsOf(stack: StackConfig): readonly Tool[] {
  const tools = ownAndInheritedTools(stack);
  return replacedIdOf(stack) === undefined || tools.includes(FLUX) ? tools : [FLUX, ...tools];
}

/** The one of `tools` that reads objects of this kind. */
export function findToolOfKind(id: ObjectId, tools: readonly Tool[]): Tool | undefined {
  return tools.find(({ fieldTables }) => fieldTables.has(kindKey(id)));
}

/**
 * Whether an object is a resource of one of `tools`, or part of its installation. Such objects are
 * never applied.
 */
export function belongsToTool(manifest: ParsedManifest, tools: readonly Tool[]): boolean {
  return tools.some(
    ({ fieldTables, isInstallation }) =>
      fieldTables.has(kindKey(manifest.id)) || isInstallation(manifest),
  );
}

/**
 * Reads a manifest as a Flux or Argo CD object. Returns `undefined` if none of `tools` supports its
 * kind.
 */
export function readToolObject(
  manifest: ParsedManifest,
  tools: readonly Tool[],
  defaultNamespace: string,
): ToolObject | undefined {
  const { id, body, location } = manifest;
  const tool = findToolOfKind(id, tools);
  const table = tool?.fieldTables.get(kindKey(id));
  if (tool === undefined || table === undefined) return undefined;
  return {
    tool: tool.name,
    id: { ...id, namespace: id.namespace || defaultNamespace },
    body,
    file: location.file,
    where: formatLocation(location),
    ...(location.object !== undefined && { isBuilt: true }),
    ...readLabels(manifest),
    findings: checkFields(id.kind, body, table),
    ...findSecretsAndProblems(manifest, table),
  };
}
