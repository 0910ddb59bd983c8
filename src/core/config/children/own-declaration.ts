import { dequal } from "dequal";
import { normalizeFolder } from "../../manifests/files/source-tree.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type JsonObject, textAt, valueAt } from "../../model/object/json.ts";
import { defaultsOf, type StackConfig } from "../agent-config.ts";
import { hasSameCommits } from "../tools/repositories.ts";
import { describeToolObject, type ToolObject } from "../tools/tool.ts";
import type { Declaration } from "./declarations.ts";
import { parseSpec } from "./spec.ts";

/** The keys that change how the stack's own folder is rendered. */
export const OWN_KEYS = [
  "kustomize",
  "commonMetadata",
  "substitute",
  "decryption",
  "helm",
] as const;

/** Whether the settings are for the folder that the configured stack reads, as after `flux bootstrap`. */
export function declaresConfiguredStack(spec: JsonObject, parent: StackConfig): boolean {
  const { source: root } = defaultsOf(parent);
  const path = textAt(spec, "source", "path");
  const isElsewhere = [["source", "url"], ["source", "artifact"], ["applicationSet"]].some(
    (steps) => valueAt(spec, ...steps) !== undefined,
  );
  return (
    path !== undefined &&
    !isElsewhere &&
    hasSameCommits(parent.source, root) &&
    normalizeFolder(path) === normalizeFolder(root.path)
  );
}

/** What that object means for the others in the folder, which the tool applies through it. */
export interface OwnDeclaration {
  readonly problems: readonly Problem[];
  readonly isSuspended: boolean;
  readonly prunes: boolean;
}

export function readOwnDeclaration(
  object: ToolObject,
  spec: JsonObject,
  stack: StackConfig,
): OwnDeclaration {
  return {
    problems: findOwnDifferences(object, spec, stack),
    isSuspended: spec["mode"] === "observe",
    prunes: valueAt(spec, "prune", "enabled") !== false,
  };
}

export function withOwnLimits(
  declaration: Declaration,
  { problems, isSuspended, prunes }: OwnDeclaration,
): Declaration {
  const { spec, tool } = declaration;
  if (tool === undefined || (problems.length === 0 && !isSuspended && prunes)) return declaration;
  return {
    ...declaration,
    spec: isSuspended ? { ...spec, mode: "observe" } : spec,
    problems: [...declaration.problems, ...problems],
    tool: { ...tool, prunesOnRemoval: tool.prunesOnRemoval && prunes },
  };
}

/**
 * The settings of that object which the configured stack lacks. Without them, the stack would not
 * render what the tool renders.
 */
function findOwnDifferences(
  object: ToolObject,
  spec: JsonObject,
  stack: StackConfig,
): readonly Problem[] {
  const { file, where } = object;
  const declaration = { name: stack.name, spec, file, where, problems: [] };
  const own = parseSpec(declaration, stack.source.url);
  if (!own.ok) return own.problems;
  const differing = [
    ...(["kustomize", "commonMetadata", "substitute"] as const).filter(
      (key) => key in spec && !dequal(own.value[key], stack[key]),
    ),
    ...(hasOtherValues(own.value, stack) ? ["helm"] : []),
    ...(selectsOtherFiles(own.value, stack) ? ["source.directory"] : []),
  ];
  return differing.map((key) => ({
    where,
    what: `${describeToolObject(object.id)} declares stack ${stack.name} itself, but with other ${key} settings`,
    expected: `the same ${key} in the agent's configuration; lockstep init <url> --from ${object.tool} --dry-run prints it`,
  }));
}

function selectsOtherFiles({ source: own }: StackConfig, { source }: StackConfig): boolean {
  const [wanted = {}, actual] = [own.directory, source.directory];
  // Without `directory`, the checkout reads subfolders only if the Application does.
  const hasOtherDepth =
    actual !== undefined &&
    own.directory !== undefined &&
    (actual.recurse ?? false) !== (wanted.recurse ?? false);
  return (
    hasOtherDepth || (["include", "exclude"] as const).some((key) => wanted[key] !== actual?.[key])
  );
}

/** The release's name is left out, because Argo CD gives one to every Application. */
function hasOtherValues({ helm: wanted }: StackConfig, { helm }: StackConfig): boolean {
  const isSet = wanted.valuesFiles.length + Object.keys(wanted.values).length > 0;
  return (
    (isSet || wanted.parameters !== undefined) &&
    !dequal(
      [wanted.valuesFiles, wanted.values, wanted.parameters],
      [helm.valuesFiles, helm.values, helm.parameters],
    )
  );
}
