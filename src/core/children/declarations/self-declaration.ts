import { dequal } from "dequal";
import { hasSameRepositoryAndRef, isSameRepository } from "../../compat/repositories.ts";
import { describeToolObject, NO_PRUNE_REASONS, type ToolObject } from "../../compat/tool.ts";
import {
  type StackConfig,
  type ToolOrigin,
  toolChildDefaultsOf,
} from "../../config/agent-config.ts";
import { describeRef } from "../../config/git/ref.ts";
import { normalizeFolder } from "../../manifests/files/source-tree.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type JsonObject, textAt, valueAt } from "../../model/object/json.ts";
import type { Declaration } from "./declarations.ts";
import { parseSpec } from "./spec.ts";

/** The keys that change how the stack's own folder is rendered. */
export const RENDER_KEYS = [
  "kustomize",
  "commonMetadata",
  "substitute",
  "decryption",
  "helm",
] as const;

/**
 * Whether `spec` points at the top-level stack's own folder, like the Kustomization of
 * `flux bootstrap`. Below a child declared by a Stack document or folder, that child's folder
 * counts instead.
 */
export function pointsAtTopLevelFolder(spec: JsonObject, parent: StackConfig): boolean {
  const { source: rootSource } = toolChildDefaultsOf(parent);
  const path = textAt(spec, "source", "path");
  const hasOtherSource = [
    ["source", "url"],
    ["source", "artifact"],
    ["applicationSet"],
    ["resourceSet"],
  ].some((steps) => valueAt(spec, ...steps) !== undefined);
  return (
    path !== undefined &&
    !parent.hasOnlyRoots &&
    !hasOtherSource &&
    hasSameRepositoryAndRef(parent.source, rootSource) &&
    normalizeFolder(path) === normalizeFolder(rootSource.path)
  );
}

/**
 * Describes a Flux or Argo CD child that reads the top-level stack's own folder at another ref. The
 * top-level stack then usually follows the wrong ref.
 */
export function findRefMismatch(child: StackConfig): Omit<Problem, "where"> | undefined {
  const { source, parent } = child;
  if (parent?.tool === undefined || source.artifact || child.hasOnlyRoots) return undefined;
  const { source: rootSource } = toolChildDefaultsOf(child);
  const [ref, rootRef] = [source, rootSource].map(describeRef);
  const isSameFolder =
    isSameRepository(source.url, rootSource.url) &&
    normalizeFolder(source.path) === normalizeFolder(rootSource.path);
  if (!isSameFolder || ref === rootRef) return undefined;
  const [root] = parent.lineage;
  const name = source.revision ?? source.commit ?? source.tag ?? source.branch;
  // `--ref` takes only the name of a branch or tag, or a commit.
  const isName = source.semver === undefined && /^(?!HEAD$|refs\/)[\w./-]+$/.test(name);
  const flag = isName ? ` (--ref ${name})` : "";
  return {
    what: `${describeToolObject(parent.tool.id)} follows ${ref}, but stack ${root} reads the same folder at ${rootRef}`,
    expected: `${ref} in the source of stack ${root}${flag}`,
  };
}

/**
 * The effect of a Flux or Argo CD object that declares its own stack: a top-level one, or a child
 * from a Stack document or folder. Flux or Argo CD would apply the folder's other declarations through
 * that object, so its limits apply to them too.
 */
export interface SelfDeclaration {
  readonly problems: readonly Problem[];
  /** Set if the object is suspended: a sentence that names the setting. */
  readonly suspension: string | undefined;
  /** Set if the object does not prune: a sentence that names the setting. */
  readonly pruneBan: string | undefined;
}

export function readSelfDeclaration(
  object: ToolObject,
  spec: JsonObject,
  stack: StackConfig,
  { suspension }: ToolOrigin,
): SelfDeclaration {
  const prunes = valueAt(spec, "prune", "enabled") !== false && !valueAt(spec, "apply", "manual");
  return {
    problems: findRenderDifferences(object, spec, stack),
    suspension,
    pruneBan: prunes
      ? undefined
      : `${describeToolObject(object.id)} ${NO_PRUNE_REASONS[object.tool]}`,
  };
}

/**
 * Passes the errors, suspension and prune setting of a `SelfDeclaration` on to a child's
 * declaration.
 */
export function withSelfDeclarationLimits(
  declaration: Declaration,
  { problems, pruneBan, suspension }: SelfDeclaration,
): Declaration {
  const { spec, tool } = declaration;
  const [isSuspended, prunes] = [suspension !== undefined, pruneBan === undefined];
  if (tool === undefined || (problems.length === 0 && !isSuspended && prunes)) return declaration;
  return {
    ...declaration,
    spec: isSuspended ? { ...spec, mode: "observe" } : spec,
    problems: [...declaration.problems, ...problems],
    tool: {
      ...(isSuspended && { suspension }),
      ...tool,
      prunesOnRemoval: tool.prunesOnRemoval && prunes,
    },
  };
}

/**
 * Reports the settings that make the top-level stack render differently from the Flux or Argo CD
 * object that declares it. `decryption` is not compared.
 */
function findRenderDifferences(
  object: ToolObject,
  spec: JsonObject,
  stack: StackConfig,
): readonly Problem[] {
  const { file, where } = object;
  const declaration = { name: stack.name, spec, file, where, problems: [] };
  const parsed = parseSpec(declaration, stack.source.url);
  if (!parsed.ok) return parsed.problems;
  const differingKeys = [
    ...(["kustomize", "commonMetadata", "substitute"] as const).filter(
      (key) => key in spec && !dequal(parsed.value[key], stack[key]),
    ),
    ...(hasOtherValues(parsed.value, stack) ? ["helm"] : []),
    ...(selectsOtherFiles(parsed.value, stack) ? ["source.directory"] : []),
  ];
  return differingKeys.map((key) => ({
    where,
    what: `${describeToolObject(object.id)} declares stack ${stack.name} itself, but with other ${key} settings`,
    expected:
      stack.parent === undefined
        ? `the same ${key} in the agent's configuration; lockstep init <url> --from ${object.tool} --dry-run prints it`
        : `the same ${key} in a Stack document for ${stack.name}`,
  }));
}

function selectsOtherFiles(
  { source: declaredSource }: StackConfig,
  { source }: StackConfig,
): boolean {
  const [wanted = {}, actual] = [declaredSource.directory, source.directory];
  // `recurse` is compared only if both set `directory`, because a stack without `directory` already
  // follows the `recurse` setting of the Application that declares it.
  const differsInRecursion =
    actual !== undefined &&
    declaredSource.directory !== undefined &&
    (actual.recurse ?? false) !== (wanted.recurse ?? false);
  return (
    differsInRecursion ||
    (wanted.disableExtensionFilter ?? false) !== (actual?.disableExtensionFilter ?? false) ||
    (["include", "exclude"] as const).some((key) => wanted[key] !== actual?.[key])
  );
}

/**
 * Whether the object sets Helm values that differ from the stack's. The release name is ignored,
 * because Argo CD sets one for every Application.
 */
function hasOtherValues({ helm: wanted }: StackConfig, { helm }: StackConfig): boolean {
  const declaresValues = wanted.valuesFiles.length + Object.keys(wanted.values).length > 0;
  return (
    (declaresValues || wanted.parameters !== undefined) &&
    !dequal(
      [wanted.valuesFiles, wanted.values, wanted.parameters],
      [helm.valuesFiles, helm.values, helm.parameters],
    )
  );
}
