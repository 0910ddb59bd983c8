import { dequal } from "dequal";
import { argoNamespaceOf, findNamespaceToRead } from "../../compat/argocd/surroundings.ts";
import { EXCLUSION_REASON, isExcluded } from "../../compat/exclusion.ts";
import { problemOfFinding } from "../../compat/fields.ts";
import { describeMissingLogin, findMissingLogin } from "../../compat/flux/cloud-login.ts";
import { warnOfSkippedCheck } from "../../compat/flux/verification.ts";
import { sourceKeysOf } from "../../compat/repositories.ts";
import { checkRootCopy } from "../../compat/roots.ts";
import { guardSecrets } from "../../compat/secrets.ts";
import { describeToolObject, type Mapping, type ToolObject } from "../../compat/tool.ts";
import { TOOLS } from "../../compat/tools/tools.ts";
import { rootNameOf, type StackConfig, type ToolOrigin } from "../../config/agent-config.ts";
import { findRoot } from "../../config/roots.ts";
import type { Surroundings } from "../../config/surroundings/model.ts";
import type { Warning } from "../../manifests/manifest.ts";
import { mergeRepeatedWarnings } from "../../manifests/repeated-warnings.ts";
import { haveSameItems, type Memos } from "../../model/base/memoize.ts";
import type { Problem } from "../../model/base/problem.ts";
import type { JsonObject } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import type { Declaration, Declarations } from "../declarations/declarations.ts";
import { withDefaultBranch } from "../declarations/default-branch.ts";
import {
  pointsAtTopLevelFolder,
  readSelfDeclaration,
  type SelfDeclaration,
  withSelfDeclarationLimits,
} from "../declarations/self-declaration.ts";
import type { ToolObjectIndex } from "./references.ts";

/** A Flux or Argo CD object that is not converted to a child stack. */
interface LeftOutObject {
  readonly id: ObjectId;
  readonly where: string;
  /** Continues the sentence "it is left out, because". */
  readonly reason: string;
  /** Set if the object declares a stack that is already running. No warning is shown for it. */
  readonly declaresRunningStack?: true;
  /** The object's stack keys, if it declares the top-level stack. Empty if it has secrets. */
  readonly selfSpec?: JsonObject;
  /** Set if the object declares the stack among whose own manifests it is. */
  readonly selfDeclaration?: SelfDeclaration;
}

/** A parent's declarations, after Flux and Argo CD objects have been converted to stack keys. */
export interface ConvertedDeclarations extends Declarations {
  readonly leftOut?: readonly LeftOutObject[];
  readonly warnings?: readonly Warning[];
}

interface Conversion {
  readonly declaration?: Declaration;
  readonly leftOut?: LeftOutObject;
  /** Errors that belong to no child. */
  readonly problems?: readonly Problem[];
  readonly warnings: readonly Warning[];
}

/**
 * The warnings in a parent's status about Flux or Argo CD objects and fields that have no effect.
 */
export function listConversionWarnings({
  leftOut = [],
  warnings = [],
}: Pick<ConvertedDeclarations, "leftOut" | "warnings">): readonly Warning[] {
  return [
    ...leftOut.flatMap(({ id, where, reason, declaresRunningStack }) =>
      declaresRunningStack
        ? []
        : { where, what: `${describeToolObject(id)} is left out, because ${reason}` },
    ),
    ...mergeRepeatedWarnings(warnings),
  ];
}

/**
 * Creates a cache for a declaration's last conversion. `convertDeclarations` reuses the cached
 * object if a new conversion equals it, because later steps are memoized by identity.
 */
function conversionCacheOf(declaration: Declaration): ConversionCache {
  return { last: { declaration, warnings: [] }, inputs: [], searches: [] };
}

interface ConversionCache {
  last: Conversion;
  /** What it was made from, besides `searches`. Empty if it must not be reused. */
  inputs: readonly unknown[];
  /** The objects that the conversion looked for, with what it found. */
  searches: readonly (readonly [ObjectId, readonly ToolObject[]])[];
}

/** A commit converts only the objects whose inputs it changes. */
function convertIfChanged(
  declaration: Declaration,
  object: ToolObject,
  context: ConversionContext,
  defaultBranch: string | undefined,
): Conversion {
  const { parent, objects, memos, siblings, argo, generatedFor } = context;
  const cache = memos.call(conversionCacheOf, declaration);
  const { isSelfContained } =
    TOOLS[object.tool].declaringKinds.find(({ kind }) => kind === object.id.kind) ?? {};
  const inputs = isSelfContained ? [parent] : [parent, siblings, argo, generatedFor];
  const isUnchanged =
    haveSameItems(cache.inputs, inputs) &&
    cache.searches.every(([id, found]) => haveSameItems(objects.find(id, parent), found));
  if (isUnchanged) return cache.last;
  const searches: [ObjectId, readonly ToolObject[]][] = [];
  function find(id: ObjectId): readonly ToolObject[] {
    const found = objects.find(id, parent);
    searches.push([id, found]);
    return found;
  }
  const result = convert({ ...declaration, defaultBranch }, object, {
    ...context,
    objects: { isComplete: objects.isComplete, find },
  });
  if (!dequal(cache.last, result)) cache.last = result;
  // Whether an invalid one waits for a missing object depends on other stacks.
  cache.inputs = result.declaration?.problems.length === 0 ? inputs : [];
  cache.searches = searches;
  return cache.last;
}

/** Keeps equal surroundings the same object, because each index of the objects makes its own. */
function surroundingsCacheOf(_parent: StackConfig): { last?: Surroundings } {
  return {};
}

/** Fills in the `spec` of each declaration that is a Flux or Argo CD object. */
export function convertDeclarations(
  unqualified: Declarations,
  configuredParent: StackConfig,
  objects: ToolObjectIndex,
  memos: Memos,
): ConvertedDeclarations {
  const declarations = objects.argo.qualifyNames(unqualified);
  const { toolObjects: siblings = [], defaultBranch, generatedFor } = declarations;
  if (siblings.length === 0) return declarations;
  const parent = memos.call(withDefaultBranch, configuredParent, defaultBranch);
  const cache = memos.call(surroundingsCacheOf, configuredParent);
  const found = objects.argo.surroundingsOf(parent, argoNamespaceOf(parent, declarations));
  const argo = (cache.last = cache.last && dequal(cache.last, found) ? cache.last : found);
  const usesSettings = findNamespaceToRead(parent, declarations) !== undefined;
  const context = { parent, siblings, argo, generatedFor: generatedFor?.name, objects, memos };
  const results = declarations.children.map((declaration): Conversion => {
    const { object } = declaration;
    if (object === undefined) return { declaration, warnings: [] };
    return convertIfChanged(declaration, object, context, defaultBranch);
  });
  const selfDeclaration = results.find(({ leftOut }) => leftOut?.selfDeclaration !== undefined)
    ?.leftOut?.selfDeclaration;
  const children = results.flatMap(({ declaration }) => declaration ?? []);
  return {
    ...declarations,
    children:
      selfDeclaration === undefined
        ? children
        : children.map((each) => memos.call(withSelfDeclarationLimits, each, selfDeclaration)),
    problems: [
      ...(declarations.problems ?? []),
      ...(selfDeclaration?.problems ?? []),
      ...results.flatMap(({ problems = [] }) => problems),
    ],
    leftOut: results.flatMap(({ leftOut }) => leftOut ?? []),
    warnings: [
      ...results.flatMap(({ warnings }) => warnings),
      // The settings are the same for all stacks below, so only the topmost parent reports them.
      ...(parent.parent?.tool === undefined && usesSettings ? argo.settings.warnings : []),
    ],
  };
}

interface ConversionContext {
  readonly parent: StackConfig;
  readonly siblings: readonly ToolObject[];
  readonly argo: Surroundings;
  readonly generatedFor: string | undefined;
  readonly objects: Pick<ToolObjectIndex, "find" | "isComplete">;
  readonly memos: Memos;
}

function convert(
  declaration: Declaration,
  object: ToolObject,
  context: ConversionContext,
): Conversion {
  const { parent, objects } = context;
  function leaveOut(details: Omit<LeftOutObject, "id" | "where">): Conversion {
    return { leftOut: { id: object.id, where: object.where, ...details }, warnings: [] };
  }
  const running = leaveOutIfRunning(object, parent);
  if (running !== undefined) return running;
  const result = mapObject(declaration.name, object, context);
  const { mapping } = result;
  if (mapping.type === "left-out") return leaveOut({ reason: mapping.reason });
  if (mapping.type === "stack" && pointsAtTopLevelFolder(mapping.spec, parent)) {
    const isOwnFolder = parent.parent?.tool === undefined;
    const origin = toolOriginOf(object, mapping);
    const selfDeclaration =
      isOwnFolder && readSelfDeclaration(object, mapping.spec, parent, origin);
    return leaveOut({
      reason: `it is stack ${isOwnFolder ? parent.name : rootNameOf(parent)} itself`,
      declaresRunningStack: true,
      // `lockstep init` copies `selfSpec` into a file, so it stays empty if the object contains secrets.
      selfSpec: object.secrets === undefined ? mapping.spec : {},
      ...(selfDeclaration && { selfDeclaration }),
    });
  }
  const isWaiting = mapping.type === "invalid" && result.hasMissingReference && !objects.isComplete;
  const markedDeclaration = isWaiting ? { ...declaration, isWaiting } : declaration;
  return buildConversion(markedDeclaration, object, result, context);
}

/** Leaves out an object that is a root of the configuration, or that has declared `parent`. */
function leaveOutIfRunning(object: ToolObject, parent: StackConfig): Conversion | undefined {
  const { id, where } = object;
  const root = parent.parent && findRoot(id, parent);
  if (root === undefined && !dequal(id, parent.parent?.tool?.id)) return undefined;
  const reason = root ? "children.roots has it" : `it is stack ${parent.name} itself`;
  const problems = root ? checkRootCopy(root, object) : [];
  return { leftOut: { id, where, reason, declaresRunningStack: true }, problems, warnings: [] };
}

/**
 * Builds the converted declaration, with an error or warning for each field that Lockstep does not
 * honour.
 */
function buildConversion(
  declaration: Declaration,
  object: ToolObject,
  { mapping, usedObjects, conflicts }: MappingResult,
  { generatedFor, parent }: ConversionContext,
): Conversion {
  const [missingLogin] = usedObjects.flatMap((each) => findMissingLogin(each, parent) ?? []);
  const login = missingLogin && describeMissingLogin(missingLogin);
  const findings = usedObjects.flatMap((each) =>
    each.findings
      .filter(({ field }) => parent.children?.accept?.includes(field) !== true)
      .map((finding) => ({ ...finding, problem: problemOfFinding(finding, each.id, each.where) })),
  );
  const problems = [
    ...declaration.problems,
    ...conflicts,
    ...findings.flatMap(({ status, problem }) => (status === "warns" ? [] : problem)),
    ...(mapping.type === "invalid" ? mapping.problems : []),
  ];
  const stackMapping = mapping.type === "stack" ? mapping : undefined;
  const tool = {
    ...toolOriginOf(object, mapping),
    ...(generatedFor !== undefined && { generatedFor }),
    ...(missingLogin && { missingLogin }),
  };
  const spec = stackMapping?.spec ?? {};
  // Errors in generated objects must name the file that holds the set's template.
  const isSet = ["applicationSet", "resourceSet"].some((key) => key in spec);
  const file = (isSet ? object.definitionFile : undefined) ?? declaration.file;
  const warnings: Warning[] = [
    ...findings
      .filter(({ status }) => status === "warns")
      .map(({ field, problem }) => ({ where: problem.where, what: problem.what, topic: field })),
    ...(stackMapping?.warnings ?? []),
    ...usedObjects.flatMap((each) => warnOfSkippedCheck(each, parent)),
  ];
  const { where } = object;
  if (login) warnings.push({ where, what: `${login.what}; expected ${login.expected}` });
  if (tool.suspension !== undefined) {
    const what = `${tool.suspension}, so stack ${declaration.name} and any below it are only observed`;
    warnings.push({ where, what });
  }
  return { declaration: { ...declaration, file, spec, problems, tool }, warnings };
}

function toolOriginOf({ id, tool: name }: ToolObject, mapping: Mapping): ToolOrigin {
  if (mapping.type !== "stack") return { name, id, prunesOnRemoval: false };
  const { chartSecrets, isOnHub, keptBecause, prunesOnRemoval, sourceOrder, suspendedBy } = mapping;
  return {
    name,
    id,
    prunesOnRemoval,
    ...(keptBecause && { keptBecause }),
    ...(chartSecrets && { chartSecrets }),
    ...(isOnHub && { isOnHub }),
    ...(mapping.skipsHealth && { skipsHealth: true }),
    ...(mapping.syncOptions && { syncOptions: mapping.syncOptions }),
    ...(sourceOrder && { sourceOrder }),
    ...(suspendedBy && { suspension: `${describeToolObject(id)} is suspended by ${suspendedBy}` }),
  };
}

interface MappingResult {
  readonly mapping: Mapping;
  /** The object, and those that it refers to. */
  readonly usedObjects: readonly ToolObject[];
  /** Errors for referenced objects that are defined more than once, with different specs. */
  readonly conflicts: readonly Problem[];
  /** Whether a referenced object was not found. */
  readonly hasMissingReference: boolean;
}

/** Converts a Flux or Argo CD object to stack keys, and records the objects that it refers to. */
function mapObject(
  name: string,
  object: ToolObject,
  { parent, siblings, argo, objects, memos }: ConversionContext,
): MappingResult {
  const usedObjects = new Set([object]);
  const conflicts: Problem[] = [];
  let hasMissingReference = false;
  function find(id: ObjectId): ToolObject | undefined {
    const [found, ...others] = objects.find(id, parent);
    hasMissingReference ||= found === undefined;
    if (found === undefined) return undefined;
    const differingCopy = others.find(({ body }) => !dequal(body["spec"], found.body["spec"]));
    if (differingCopy !== undefined && !usedObjects.has(found)) {
      const what = `${describeToolObject(found.id)} differs from the one in ${differingCopy.where}`;
      conflicts.push({ where: found.where, what, expected: "one definition" });
    }
    usedObjects.add(found);
    return found;
  }
  if (isExcluded(object.id, parent)) {
    const mapping = { type: "left-out", reason: EXCLUSION_REASON } as const;
    return { mapping, usedObjects: [], conflicts, hasMissingReference };
  }
  const unguarded = TOOLS[object.tool].map(object, name, {
    parent,
    siblings,
    argo,
    memos,
    find,
    peek: (id) => objects.find(id, parent)[0],
    toSourceSettings: (source) => sourceKeysOf(source, parent),
  });
  const mapping = guardSecrets(unguarded, object, [...usedObjects]);
  return { mapping, usedObjects: [...usedObjects], conflicts, hasMissingReference };
}
