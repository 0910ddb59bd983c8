import {
  ARGO_CD_ADDONS,
  IMAGE_KINDS,
  KEEL,
  NOTIFICATION_KINDS,
} from "../../catalogue/delivery/automation.ts";
import { isFluxGroup } from "../../compat/flux/names.ts";
import { describeToolObject } from "../../compat/tool.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { entryOf } from "../../config/values/entries.ts";
import { formatLocation, type ParsedManifest, type Warning } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import { objectAt, textAt } from "../../model/object/json.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { findToolOfKind, toolsNamed } from "../tools/tools.ts";
import {
  type AutomationServer,
  type DenyAccess,
  findReferenceDenial,
  findServer,
  findSourceRefs,
} from "./automation-references.ts";
import { usesKeel } from "./keel.ts";

/** What `init` and `validate` need to know about the old tool's controllers that do not deploy. */
export interface AutomationNeeds {
  /** The entries of `children.apply` with which they go on. */
  readonly apply: readonly string[];
  readonly servers: readonly AutomationServer[];
  /** What stops with the old tool, whatever the configuration. */
  readonly ending: readonly Warning[];
  /** Which controllers have to stay. */
  readonly notes: readonly Warning[];
}

/** Which of a stack's Flux objects are applied after all, because a controller that stays reads them. */
interface Automation {
  readonly applied: readonly ParsedManifest[];
  readonly problems: readonly Problem[];
  readonly warnings: readonly Warning[];
  readonly needs: AutomationNeeds;
}

/** Whether `children.apply` lists a Flux object, by its kind or as `Kind/namespace/name`. */
export function isListedForApply(id: ObjectId, { children }: StackConfig): boolean {
  const entries = children?.apply ?? [];
  return isFluxGroup(id.group) && (entries.includes(id.kind) || entries.includes(entryOf(id)));
}

interface StackObjects {
  readonly objects: readonly ParsedManifest[];
  /** The objects of Flux or Argo CD. */
  readonly toolDocuments: readonly ParsedManifest[];
}

/** An object that names a Flux source. `source` is set if the same stack defines that. */
interface SourceUse {
  readonly reader: ParsedManifest;
  readonly id: ObjectId;
  readonly source: ParsedManifest | undefined;
}

export function chooseAutomation(
  all: StackObjects,
  stack: StackConfig,
  deny: DenyAccess,
): Automation {
  const { objects, toolDocuments } = all;
  const listed = toolDocuments.filter((each) => isListedForApply(idOf(each, stack), stack));
  const uses = findSourceUses([...objects, ...listed], all, stack);
  const checked = [...new Set([...listed, ...uses.flatMap(({ source }) => source ?? [])])].map(
    (object) => ({ object, denial: findReferenceDenial(object, idOf(object, stack), stack, deny) }),
  );
  const applied = checked.flatMap(({ object, denial }) => (denial === undefined ? object : []));
  const denials = [
    ...checked.flatMap(({ denial }) => denial ?? []),
    ...uses.flatMap(({ reader, id }) => {
      const reason = deny(id);
      if (reason === undefined) return [];
      const { where, what } = about(reader, `may not use ${describeToolObject(id)}: ${reason}`);
      return { where, what, expected: "only sources that the stack's allow permits" };
    }),
  ];
  const tools = toolsNamed(stack.children?.from);
  const read = toolDocuments.filter(({ id }) => findToolOfKind(id, tools));
  const needs = findNeeds(all, stack, deny);
  return {
    applied,
    problems: [
      ...[...new Set([...objects, ...read, ...applied])].flatMap(
        (each) => each.variableProblems ?? [],
      ),
      // A stack from before `children.apply` must not become invalid over a source that it never applied.
      ...(stack.children?.apply === undefined ? [] : denials),
    ],
    warnings: [
      ...needs.ending,
      ...toolDocuments
        .filter((each) => isImageKind(each) && !listed.includes(each))
        .map((each) => about(each, IMAGES_END)),
      ...denials.map(({ where, what, expected }) => ({
        where,
        what: `${what}; expected ${expected}`,
      })),
      ...uses
        .filter(({ id, source }) => !source && !deny(id) && !isListedForApply(id, stack))
        .map(({ reader, id }) =>
          about(
            reader,
            `reads a source that this stack does not define; add ${entryOf(id)} to children.apply, so that the stack that does applies it`,
          ),
        ),
    ],
    needs,
  };
}

function findNeeds(all: StackObjects, stack: StackConfig, deny: DenyAccess): AutomationNeeds {
  const { objects, toolDocuments } = all;
  const images = toolDocuments.filter(isImageKind);
  const uses = findSourceUses([...objects, ...images], all, stack).filter(({ id }) => !deny(id));
  const leftOut = toolDocuments.filter((each) => !isListedForApply(idOf(each, stack), stack));
  return {
    apply: [
      ...(images.length > 0 ? IMAGE_KINDS : []),
      ...uses.flatMap(({ id, source }) => (source ? [] : entryOf(id))),
    ],
    servers: [...images, ...uses.flatMap(({ source }) => source ?? [])].flatMap(
      ({ id, body, rendering }) => (rendering?.isSensitive ? [] : (findServer(id, body) ?? [])),
    ),
    ending: [...objects, ...leftOut].flatMap((each) =>
      describeEnd(each, stack).map(
        (what): Warning => ({
          ...about(each, what),
          ...(isFluxGroup(each.id.group) && { code: "Notifications" }),
        }),
      ),
    ),
    notes: [
      ...uses
        .filter(({ reader }) => !isImageKind(reader))
        .map(({ reader, id }) =>
          about(
            reader,
            `reads ${describeToolObject(id)}, so keep Flux's source-controller running`,
          ),
        ),
      ...objects
        .filter(({ body }) => usesKeel(body, stack))
        .map((each) => about(each, KEEL_FIGHTS)),
    ],
  };
}

function findSourceUses(
  readers: readonly ParsedManifest[],
  { toolDocuments }: StackObjects,
  stack: StackConfig,
): readonly SourceUse[] {
  if (stack.children?.from.includes("flux") !== true) return [];
  const byKey = new Map(toolDocuments.map((each) => [objectKey(idOf(each, stack)), each]));
  return readers.flatMap((reader) =>
    findSourceRefs(reader, idOf(reader, stack).namespace).map((id) => ({
      reader,
      id,
      source: byKey.get(objectKey(id)),
    })),
  );
}

function idOf({ id }: ParsedManifest, { namespace }: StackConfig): ObjectId {
  return { ...id, namespace: id.namespace || namespace };
}

function isImageKind({ id }: ParsedManifest): boolean {
  return isFluxGroup(id.group) && IMAGE_KINDS.includes(id.kind);
}

const KEEL_FIGHTS = `is updated by Keel, whose images Lockstep would revert; to keep them, set ${KEEL.rule}`;

const IMAGES_END = `is not applied, so image automation no longer follows Git and stops with Flux; to keep it, set children.apply: [${IMAGE_KINDS.join(", ")}] and leave Flux's image controllers running`;

function about({ id, location }: ParsedManifest, phrase: string): Warning {
  const subject = id.namespace === "" ? `${id.kind} ${id.name}` : describeToolObject(id);
  return {
    where: formatLocation(location),
    what: `${subject} ${phrase}`,
    topic: `${id.kind} ${phrase}`,
  };
}

/** What stops with the old tool, and what replaces it, as phrases that follow the object's name. */
function describeEnd(manifest: ParsedManifest, { children }: StackConfig): readonly string[] {
  const { id, body, variableProblems } = manifest;
  const replacement = isFluxGroup(id.group) ? NOTIFICATION_KINDS.get(id.kind) : undefined;
  if (replacement !== undefined) return [`stops with Flux; use ${replacement} instead`];
  if (variableProblems !== undefined && id.group === "" && /^(?:ConfigMap|Secret)$/.test(id.kind)) {
    return [
      "is left out as part of Flux's installation: it has that label, and variables that cannot be substituted",
    ];
  }
  if (children?.from.includes("argocd") !== true) return [];
  const keys = [id.group, ...Object.keys(objectAt(body, "metadata", "annotations") ?? {})];
  const hasDefaults =
    id.name === "argocd-notifications-cm" && textAt(body, "data", "subscriptions");
  if (hasDefaults) return [ARGO_CD_ADDONS[0].what];
  // Argo Rollouts reads the same annotations, and goes on.
  if (id.kind === "Rollout") return [];
  return ARGO_CD_ADDONS.flatMap(({ prefix, what }) =>
    keys.some((key) => key.startsWith(prefix)) ? what : [],
  );
}
