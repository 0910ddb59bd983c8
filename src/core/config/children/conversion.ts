import { dequal } from "dequal";
import type { Warning } from "../../manifests/manifest.ts";
import { mergeRepeatedWarnings } from "../../manifests/repeated-warnings.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { Problem } from "../../model/base/problem.ts";
import type { JsonObject } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import type { StackConfig, ToolOrigin } from "../agent-config.ts";
import { describeFinding, type FieldFinding } from "../tools/fields.ts";
import { sourceKeysOf } from "../tools/repositories.ts";
import { describeToolObject, type Mapping, type ToolObject } from "../tools/tool.ts";
import { type Declaration, type Declarations } from "./declarations.ts";
import { rootNameOf } from "./names.ts";
import {
  declaresConfiguredStack,
  type OwnDeclaration,
  readOwnDeclaration,
  withOwnLimits,
} from "./own-declaration.ts";
import type { ToolObjects } from "./references.ts";
import { TOOLS } from "./tools.ts";

/** An object of a tool that becomes no stack. */
interface LeftOutObject {
  readonly id: ObjectId;
  readonly where: string;
  /** Continues the sentence "it is left out, because". */
  readonly reason: string;
  /** Set if it declares a stack that exists already, which needs no mention. */
  readonly isOwn?: true;
  /** Set if it declares the configured stack itself: the settings that the tool renders it with. */
  readonly ownSpec?: JsonObject;
  /** Set if that stack is also the one that renders it. */
  readonly own?: OwnDeclaration;
}

/** A parent's declarations, with the settings of those that come from a tool's objects. */
export interface ConvertedDeclarations extends Declarations {
  readonly leftOut?: readonly LeftOutObject[];
  readonly warnings?: readonly Warning[];
}

interface Conversion {
  readonly declaration?: Declaration;
  readonly leftOut?: LeftOutObject;
  readonly warnings: readonly Warning[];
}

/** What a parent's status says about the objects and fields that have no effect. */
export function listConversionWarnings({
  leftOut = [],
  warnings = [],
}: Pick<ConvertedDeclarations, "leftOut" | "warnings">): readonly Warning[] {
  return [
    ...leftOut.flatMap(({ id, where, reason, isOwn }) =>
      isOwn ? [] : { where, what: `${describeToolObject(id)} is left out, because ${reason}` },
    ),
    ...mergeRepeatedWarnings(warnings),
  ];
}

/** The last conversion of a declaration. An equal one keeps its identity, which later memos rely on. */
function slotOf(declaration: Declaration): { last: Conversion } {
  return { last: { declaration, warnings: [] } };
}

export function convertDeclarations(
  declarations: Declarations,
  parent: StackConfig,
  objects: ToolObjects,
  memos: Memos,
): ConvertedDeclarations {
  const { toolObjects: siblings = [] } = declarations;
  if (siblings.length === 0) return declarations;
  const results = declarations.children.map((declaration): Conversion => {
    const { object } = declaration;
    if (object === undefined) return { declaration, warnings: [] };
    const result = convert(declaration, object, { parent, siblings, objects, memos });
    const slot = memos.call(slotOf, declaration);
    if (!dequal(slot.last, result)) slot.last = result;
    return slot.last;
  });
  const own = results.find(({ leftOut }) => leftOut?.own !== undefined)?.leftOut?.own;
  const children = results.flatMap(({ declaration }) => declaration ?? []);
  return {
    ...declarations,
    children: own === undefined ? children : children.map((each) => withOwnLimits(each, own)),
    problems: [...(declarations.problems ?? []), ...(own?.problems ?? [])],
    leftOut: results.flatMap(({ leftOut }) => leftOut ?? []),
    warnings: results.flatMap(({ warnings }) => warnings),
  };
}

interface Surroundings {
  readonly parent: StackConfig;
  readonly siblings: readonly ToolObject[];
  readonly objects: ToolObjects;
  readonly memos: Memos;
}

function convert(
  declaration: Declaration,
  object: ToolObject,
  surroundings: Surroundings,
): Conversion {
  const { id, where } = object;
  const { parent, objects } = surroundings;
  if (dequal(id, parent.parent?.tool?.id)) {
    return {
      leftOut: { id, where, reason: `it is stack ${parent.name} itself`, isOwn: true },
      warnings: [],
    };
  }
  const result = mapObject(declaration.name, object, surroundings);
  const { mapping } = result;
  if (mapping.type === "left-out") {
    return { leftOut: { id, where, reason: mapping.reason }, warnings: [] };
  }
  if (mapping.type === "stack" && declaresConfiguredStack(mapping.spec, parent)) {
    const reason = `it is stack ${rootNameOf(parent)} itself`;
    // `init` copies the settings into a file.
    const ownSpec = object.secrets === undefined ? mapping.spec : {};
    const leftOut = { id, where, reason, isOwn: true, ownSpec } as const;
    if (parent.parent !== undefined) return { leftOut, warnings: [] };
    return {
      leftOut: {
        ...leftOut,
        own: readOwnDeclaration(object, mapping.spec, parent, originOf(object, mapping)),
      },
      warnings: [],
    };
  }
  const isWaiting = mapping.type === "invalid" && result.hasMissed && !objects.isComplete;
  const flagged = isWaiting ? { ...declaration, isWaiting } : declaration;
  return withFindings(flagged, object, result, parent.children?.accept);
}

function withFindings(
  declaration: Declaration,
  object: ToolObject,
  { mapping, used, conflicts }: MappingResult,
  accepted: readonly string[] = [],
): Conversion {
  const findings = used.flatMap((each) =>
    each.findings
      .filter(({ field }) => !accepted.includes(field))
      .map((finding) => ({ ...finding, problem: toProblem(finding, each) })),
  );
  const problems = [
    ...declaration.problems,
    ...conflicts,
    ...findings.flatMap(({ status, problem }) => (status === "warns" ? [] : problem)),
    ...(mapping.type === "invalid" ? mapping.problems : []),
  ];
  const stack = mapping.type === "stack" ? mapping : undefined;
  const tool = originOf(object, mapping);
  const spec = stack?.spec ?? {};
  // The errors of generated Applications point into the file with the set's template.
  const file = ("applicationSet" in spec ? object.definitionFile : undefined) ?? declaration.file;
  return {
    declaration: { ...declaration, file, spec, problems, tool },
    warnings: [
      ...findings
        .filter(({ status }) => status === "warns")
        .map(({ field, problem }) => ({ where: problem.where, what: problem.what, topic: field })),
      ...(stack?.warnings ?? []),
      ...(tool.suspension === undefined
        ? []
        : [
            {
              where: object.where,
              what: `${tool.suspension}, so stack ${declaration.name} and any below it are only observed`,
            },
          ]),
    ],
  };
}

function originOf({ id, tool: name }: ToolObject, mapping: Mapping): ToolOrigin {
  if (mapping.type !== "stack") return { name, id, prunesOnRemoval: false };
  const { keptBecause, prunesOnRemoval, suspendedBy } = mapping;
  return {
    name,
    id,
    prunesOnRemoval,
    ...(keptBecause && { keptBecause }),
    ...(suspendedBy && { suspension: `${describeToolObject(id)} is suspended by ${suspendedBy}` }),
  };
}

interface MappingResult {
  readonly mapping: Mapping;
  /** The object, and those that it refers to. */
  readonly used: readonly ToolObject[];
  readonly conflicts: readonly Problem[];
  /** Whether an object that it refers to was not found. */
  readonly hasMissed: boolean;
}

/** Maps an object, and records the objects that it refers to. */
function mapObject(
  name: string,
  object: ToolObject,
  { parent, siblings, objects, memos }: Surroundings,
): MappingResult {
  const used = new Set([object]);
  const conflicts: Problem[] = [];
  let hasMissed = false;
  function find(id: ObjectId): ToolObject | undefined {
    const [found, ...others] = objects.find(id, parent);
    hasMissed ||= found === undefined;
    if (found === undefined) return undefined;
    const other = others.find(({ body }) => !dequal(body["spec"], found.body["spec"]));
    if (other !== undefined && !used.has(found)) {
      const what = `${describeToolObject(found.id)} differs from the one in ${other.where}`;
      conflicts.push({ where: found.where, what, expected: "one definition" });
    }
    used.add(found);
    return found;
  }
  const mapping = TOOLS[object.tool].map(object, name, {
    parent,
    siblings,
    memos,
    find,
    peek: (id) => objects.find(id, parent)[0],
    locate: (source) => sourceKeysOf(source, parent),
  });
  return { mapping, used: [...used], conflicts, hasMissed };
}

function toProblem(finding: FieldFinding, object: ToolObject): Problem {
  return {
    where: finding.where ?? object.where,
    what: describeFinding(finding, object.id),
    expected: `the field to be removed, or ${finding.field} in children.accept, in the agent's configuration`,
  };
}
