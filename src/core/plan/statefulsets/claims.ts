import {
  claimNameOf,
  claimTemplatesOf,
  findPodOfClaim,
  ordinalsOf,
} from "../../model/object/claim-templates.ts";
import {
  isJsonEqual,
  type Json,
  type JsonObject,
  textAt,
  textsAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { parseQuantity } from "../../model/object/quantity.ts";
import { type PlanContext } from "../context/plan-context.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { WriteError } from "../model/snapshot.ts";

/** The maximum number of claims that one message names. The others are named once these are fixed. */
const NAMES_MAX = 10;

const SIZE_PATH = ["spec", "resources", "requests", "storage"] as const;

/** Why a claim does not satisfy a template. */
interface Difference {
  readonly text: string;
  /** The template's size, if the claim is only too small. */
  readonly size?: string;
}

interface Mismatch extends Difference {
  readonly claim: string;
  readonly pod: string;
  readonly remedy: "grow" | "delete" | "none";
}

/**
 * Holds a change of a StatefulSet's claim templates while its bound claims do not satisfy the new ones. Kubernetes uses a
 * template only for claims that do not exist yet, so recreating the StatefulSet would not change them.
 */
export function findClaimsHold(item: ObjectState, context: PlanContext): WriteError | undefined {
  const { live, wanted } = item;
  if (live === undefined) return undefined;
  const templateDifferences = claimTemplatesOf(wanted.expected).flatMap((template) => {
    const liveTemplate = findTemplate(live, template);
    if (liveTemplate === undefined) return [];
    const difference = compareWithTemplate(liveTemplate, template, liveTemplate);
    return difference === undefined ? [] : [{ ...difference, template }];
  });
  if (templateDifferences.length === 0) return undefined;
  // The live claims and StorageClasses; `undefined` if they are not read yet or cannot be listed.
  const related = context.snapshot.rollouts.get(item.key)?.related;
  const mismatches =
    related === undefined
      ? templateDifferences.flatMap((each) => inferMismatchesFromTemplate(live, each))
      : findMismatches(live, claimTemplatesOf(wanted.expected), related, context).filter(
          ({ remedy }) => remedy !== "delete",
        );
  if (mismatches.length === 0) return undefined;
  const command = deleteKeepingPodsCommand(live);
  const hasNoRemedy = mismatches.some(({ remedy }) => remedy === "none");
  const nextStep = hasNoRemedy
    ? `restore the old value in Git, or apply the templates to new claims only: ${command}`
    : `then apply the templates, which stops no pod: ${command}`;
  const parts = [
    "Git changed spec.volumeClaimTemplates, which does not change existing claims",
    ...(related === undefined ? ["the agent cannot list claims, so it goes by the templates"] : []),
    describeMismatches(mismatches, live),
    ...(hasNoRemedy || related === undefined ? [nextStep] : []),
  ];
  return { code: "immutable", message: parts.join("; "), retry: "after-change" };
}

/** What to do about claims that do not satisfy the templates of the live StatefulSet, as after it was replaced. */
export function explainOutdatedClaims(
  { key, live }: ObjectState,
  context: PlanContext,
): string | undefined {
  const templates = live === undefined ? [] : claimTemplatesOf(live);
  if (live === undefined || templates.length === 0) return undefined;
  const related = context.snapshot.rollouts.get(key)?.related ?? [];
  const mismatches = findMismatches(live, templates, related, context);
  if (mismatches.length === 0) return undefined;
  const nextStep = mismatches.some(({ remedy }) => remedy === "none")
    ? "; move the data to new claims, or make the template in Git match them"
    : "";
  return `${describeMismatches(mismatches, live)}${nextStep}`;
}

/** The immutable fields that make up a StatefulSet's identity, with their defaults. */
const IDENTITY_FIELD_DEFAULTS = {
  selector: null,
  serviceName: "",
  podManagementPolicy: "OrderedReady",
};

/**
 * Whether the replacement of a StatefulSet can adopt its pods: it has claim templates with the same
 * names, and the same identity fields.
 */
export function canKeepPods({ live, wanted }: ObjectState): boolean {
  if (live === undefined) return false;
  const [before = [], after = []] = [live, wanted.expected].map((each) =>
    claimTemplatesOf(each).map(claimNameOf).toSorted(),
  );
  return (
    before.length > 0 &&
    isJsonEqual(before, after) &&
    Object.entries(IDENTITY_FIELD_DEFAULTS).every(([field, defaultValue]) =>
      isJsonEqual(
        valueAt(live, "spec", field) ?? defaultValue,
        valueAt(wanted.expected, "spec", field) ?? defaultValue,
      ),
    )
  );
}

/**
 * The command that deletes a StatefulSet without its pods and claims. The next pass creates it from
 * Git.
 */
export function deleteKeepingPodsCommand(statefulSet: JsonObject): string {
  const { name, namespace } = idOf(statefulSet);
  return `kubectl delete statefulset ${name} -n ${namespace} --cascade=orphan`;
}

function findTemplate(statefulSet: JsonObject, template: Json): Json | undefined {
  return claimTemplatesOf(statefulSet).find((each) => claimNameOf(each) === claimNameOf(template));
}

/**
 * Finds the claims that do not satisfy their templates. Claims that have their own manifest in Git
 * are skipped.
 */
function findMismatches(
  statefulSet: JsonObject,
  templates: readonly Json[],
  related: readonly JsonObject[],
  context: PlanContext,
): readonly Mismatch[] {
  const claims = related.filter((each) => each["kind"] === "PersistentVolumeClaim");
  return templates.flatMap((template) =>
    claims.flatMap((claim) => {
      const pod = findPodOfClaim(statefulSet, template, claimNameOf(claim));
      const difference = compareWithTemplate(claim, template, findTemplate(statefulSet, template));
      if (pod === undefined || difference === undefined) return [];
      if (context.states.has(objectKey(idOf(claim)))) return [];
      return [{ ...withRemedy(claim, difference, related), claim: claimNameOf(claim), pod }];
    }),
  );
}

function inferMismatchesFromTemplate(
  statefulSet: JsonObject,
  { template, ...difference }: Difference & { readonly template: Json },
): readonly Mismatch[] {
  const { start, count } = ordinalsOf(statefulSet);
  const remedy = difference.size === undefined ? "none" : "grow";
  return Array.from({ length: Math.min(count, INFERRED_CLAIMS_MAX) }, (_, index) => {
    const pod = `${idOf(statefulSet).name}-${start + index}`;
    return { ...difference, claim: `${claimNameOf(template)}-${pod}`, pod, remedy };
  });
}

const INFERRED_CLAIMS_MAX = 1_000;

/**
 * Compares a claim with a template. A request is a minimum, and claims are often grown beyond it,
 * so a larger claim differs only if Git has just lowered the request.
 */
function compareWithTemplate(
  claim: Json,
  template: Json,
  liveTemplate: Json | undefined,
): Difference | undefined {
  const immutableDifference = compareImmutableFields(claim, template);
  if (immutableDifference !== undefined) {
    return { text: `${immutableDifference}, which cannot be changed` };
  }
  const [have, want, liveTemplateSize] = [claim, template, liveTemplate].map((each) =>
    parseQuantity(valueAt(each, ...SIZE_PATH)),
  );
  if (have === undefined || want === undefined) return undefined;
  const size = sizeOf(template);
  const text = `size ${sizeOf(claim)}, but Git says ${size}`;
  if (have < want) return { text, size };
  return have > want && want < (liveTemplateSize ?? 0)
    ? { text: `${text}, and a claim cannot shrink` }
    : undefined;
}

function sizeOf(claim: Json): string {
  const size = valueAt(claim, ...SIZE_PATH);
  return typeof size === "string" ? size : JSON.stringify(size);
}

/**
 * Compares the immutable fields. A template without a storage class accepts any, because a claim
 * gets the class that is the default when it is created.
 */
function compareImmutableFields(claim: Json, template: Json): string | undefined {
  const className = textAt(template, "spec", "storageClassName");
  if (className !== undefined && className !== classOf(claim)) {
    return `storage class "${classOf(claim)}", but Git says "${className}"`;
  }
  const [accessModes = [], wantedAccessModes = []] = [claim, template].map((each) =>
    textsAt(each, "spec", "accessModes").toSorted(),
  );
  if (!isJsonEqual(accessModes, wantedAccessModes)) {
    return `access mode ${accessModes.join("+")}, but Git says ${wantedAccessModes.join("+")}`;
  }
  const [mode, wantedMode] = [claim, template].map(
    (each) => textAt(each, "spec", "volumeMode") ?? "Filesystem",
  );
  return mode === wantedMode ? undefined : `volume mode ${mode}, but Git says ${wantedMode}`;
}

function classOf(claim: Json): string {
  return (
    textAt(claim, "metadata", "annotations", "volume.beta.kubernetes.io/storage-class") ??
    textAt(claim, "spec", "storageClassName") ??
    ""
  );
}

/**
 * Adds the remedy for a difference. The API server lets a claim grow only if it is bound and its
 * class allows that. If no StorageClass is known at all, growing is assumed to be allowed.
 */
function withRemedy(
  claim: JsonObject,
  { text, size }: Difference,
  related: readonly JsonObject[],
): Omit<Mismatch, "claim" | "pod"> {
  if (textAt(claim, "status", "phase") === "Pending") return { text, remedy: "delete" };
  if (size === undefined) return { text, remedy: "none" };
  const name = classOf(claim);
  const classes = related.filter((each) => each["kind"] === "StorageClass");
  const storageClass = classes.find((each) => idOf(each).name === name);
  if (name === "" || (storageClass === undefined && classes.length > 0)) {
    return { text: `${text}, and a claim without a StorageClass cannot grow`, remedy: "none" };
  }
  return storageClass === undefined || storageClass["allowVolumeExpansion"] === true
    ? { text, size, remedy: "grow" }
    : { text: `${text}, and StorageClass ${name} does not allow expansion`, remedy: "none" };
}

function describeMismatches(mismatches: readonly Mismatch[], statefulSet: JsonObject): string {
  const shownMismatches = mismatches
    .toSorted((a, b) => a.claim.length - b.claim.length || (a.claim < b.claim ? -1 : 1))
    .slice(0, NAMES_MAX);
  const groups = Map.groupBy(shownMismatches, ({ remedy, text }) => `${remedy} ${text}`);
  const more = mismatches.length - shownMismatches.length;
  return [
    ...[...groups.values()].map((group) => describeGroup(group, idOf(statefulSet).namespace)),
    ...(more > 0 ? [`${more} more differ too`] : []),
  ].join("; ");
}

function describeGroup(group: readonly Mismatch[], namespace: string): string {
  const names = group.map(({ claim }) => claim);
  const { text, size, remedy } = group[0] ?? {};
  const subject = names.length === 1 ? `claim ${names[0]} has` : `claims ${names.join(", ")} have`;
  if (remedy === "grow") {
    const patch = JSON.stringify({ spec: { resources: { requests: { storage: size } } } });
    return `${subject} ${text}; run: kubectl patch pvc ${names.join(" ")} -n ${namespace} -p '${patch}'`;
  }
  if (remedy !== "delete") return `${subject} ${text}`;
  const targets = [...names.map((name) => `pvc/${name}`), ...group.map(({ pod }) => `pod/${pod}`)];
  return `${subject} ${text}; a claim that is still Pending holds no data, so run: kubectl delete ${targets.join(" ")} -n ${namespace}`;
}
