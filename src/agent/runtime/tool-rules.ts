import { SOURCE_KINDS } from "../../core/catalogue/delivery/automation.ts";
import { profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { isListedForApply } from "../../core/compat/content/automation.ts";
import { isPartOfFlux } from "../../core/compat/flux/left-out.ts";
import { describeToolObject, NO_PRUNE_REASONS } from "../../core/compat/tool.ts";
import { belongsToTool, ownAndInheritedTools } from "../../core/compat/tools/tools.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { explainExclusion } from "../../core/config/surroundings/model.ts";
import type { AllowRule } from "../../core/drift/ownership/rules/allow-rules.ts";
import { textAt } from "../../core/model/object/json.ts";
import { idOf } from "../../core/model/object/live-object.ts";
import type { StackRules } from "../../core/plan/model/snapshot.ts";

/**
 * Rules that let a tool's CLI, such as `flux`, add fields to Namespaces, because it applies the
 * tool's own Namespace.
 */
export function installerAllowRules(stack: StackConfig): readonly AllowRule[] {
  return ownAndInheritedTools(stack)
    .flatMap(({ installer }) => installer ?? [])
    .map((text) => ({
      manager: { kind: "exact", text },
      operation: "Apply",
      kinds: ["Namespace"],
      paths: [],
      addsOnly: true,
    }));
}

export function ignoreMarkScopeOf(stack: StackConfig): StackRules["ignoreMarks"] {
  if (!stack.allowSkip || !profileOf(stack).readsIgnoreFieldsMark) return undefined;
  return stack.parent?.tool?.syncOptions?.respectsIgnoreMarks === true ? "drift-and-git" : "drift";
}

/**
 * The rules for a stack that reads the objects of Flux or Argo CD (the tools). They honour a tool's
 * suspension and prune setting, and keep its tracking labels, so that a user can switch back to the
 * tool later. Empty for any other stack.
 */
export function compileToolRules(
  stack: StackConfig,
): Pick<StackRules, "tools" | "suspendedInGit" | "pruneBan"> {
  const tools = ownAndInheritedTools(stack);
  if (tools.length === 0) return {};
  const filter = stack.parent?.argocd?.kindFilter;
  return {
    suspendedInGit: stack.parent?.suspendedInGit,
    pruneBan: explainPruneBan(stack),
    tools: {
      names: tools.map(({ name }) => name),
      toolTrackingPaths: tools.flatMap(({ trackingPaths }) => trackingPaths),
      ...(profileOf(stack).isRelease && {
        helmRelease: { name: stack.helm.releaseName, namespace: stack.namespace },
      }),
      explainExclusion: (body) => filter && explainExclusion(filter, { id: idOf(body), body }),
      ...(filter?.selected && { hasSelectors: true }),
      owns(body) {
        const manifest = {
          id: idOf(body),
          apiVersion: textAt(body, "apiVersion") ?? "",
          body,
          location: { file: "", line: 1, column: 1 },
        };
        // A source may still be read by objects outside the stack.
        if (isListedForApply(manifest.id, stack)) return SOURCE_KINDS.includes(manifest.id.kind);
        // An object with Flux's label is applied unless its kind is one of Flux's, but is never pruned.
        return (
          belongsToTool(manifest, tools) || (isPartOfFlux(body) && manifest.id.kind !== "Namespace")
        );
      },
    },
  };
}

/**
 * Why a child declared by a Flux or Argo CD object does not prune. `undefined` if it does prune, if
 * its declaration is invalid, or if an ancestor's `prune.enabled` is the cause.
 */
function explainPruneBan({ parent, prune }: StackConfig): string | undefined {
  if (prune.isEnabled || parent?.tool === undefined) return undefined;
  if (parent.invalid !== undefined || parent.defaults?.prune.isEnabled === false) return undefined;
  const { id, name, keptBecause = "is still in Git, or its parent does not prune" } = parent.tool;
  return `${describeToolObject(id)} ${parent.isRemoved === true ? keptBecause : NO_PRUNE_REASONS[name]}`;
}
