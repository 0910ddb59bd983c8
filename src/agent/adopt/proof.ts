import type { AdoptableDrift, UnadoptedDrift } from "../../core/drift/adopt/adoption.ts";
import { fieldSetOf, isEmptySet } from "../../core/drift/ownership/fields/field-set.ts";
import { parsePath } from "../../core/drift/ownership/fields/path.ts";
import {
  findNewReferences,
  storesLiveValues,
  withLiveValues,
} from "../../core/edits/proposals/edited-object.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { ClusterError, type ClusterErrorCode } from "../../core/model/base/errors.ts";
import { listText } from "../../core/model/base/text.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { apiVersionOf, type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import { findBlockingDefaults } from "../../core/plan/apply/blocking-fields.ts";
import { withStackLabels } from "../../core/plan/desired/desired-object.ts";
import {
  dryRunCreateBody,
  withoutAllocatedAddresses,
} from "../../core/plan/desired/request-body.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import { readOrUnreadable } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** Why the result of an edit would not work. */
export type Fault = Pick<UnadoptedDrift, "reason" | "detail">;

interface ProofContext {
  readonly setup: Pick<StackSetup, "ports" | "rules">;
  /** All manifests of the commit, sorted by key. */
  readonly manifests: readonly Manifest[];
}

/** Errors that say nothing about an object. They end the attempt, so that an outage withdraws no proposal. */
const OUTAGE_CODES: ReadonlySet<ClusterErrorCode> = new Set([
  "unreachable",
  "throttled",
  "unauthorized",
  "conflict",
]);
const REJECTION_CODES: ReadonlySet<ClusterErrorCode> = new Set([
  "invalid",
  "immutable",
  "too-large",
]);
const FIELDS_MAX = 3;

/**
 * Proves on the API server that a manifest works with these live values: it is valid, is stored as
 * the person made it, and refers only to objects that will exist. It sends only reads and dry runs.
 * @param defaults Live values that the manifest does not get, because the server should add them.
 * @throws {ClusterError} in an outage.
 */
export async function findFault(
  original: Manifest,
  { drifts, defaults }: Record<"drifts" | "defaults", readonly AdoptableDrift[]>,
  context: ProofContext,
): Promise<Fault | undefined> {
  return prove({ original, edited: withLiveValues(original, drifts), drifts, defaults }, context);
}

/** `findFault` for an object that Git does not have. @throws {ClusterError} in an outage. */
export async function findNewObjectFault(
  edited: ProvedObject,
  context: ProofContext,
): Promise<Fault | undefined> {
  const original = { ...edited, body: {} };
  const fault = await prove({ original, edited, drifts: [], defaults: [] }, context);
  // Generated roles cover only the kinds in Git, so the merged commit would wait for new ones.
  const isDenied = fault?.detail === ("forbidden" satisfies ClusterErrorCode);
  return isDenied ? { reason: "no-right" } : fault;
}

async function prove(edit: EditedManifest, context: ProofContext): Promise<Fault | undefined> {
  const { original, edited } = edit;
  const { templates } = context.setup.rules.restarts;
  for (const id of findNewReferences(original, edited, templates)) {
    const reason = await checkReference(id, context);
    if (reason !== undefined) return { reason, detail: objectKey(id) };
  }
  return dryRunEdit(edit, context);
}

async function checkReference(
  id: ObjectId,
  { setup, manifests }: ProofContext,
): Promise<Fault["reason"] | undefined> {
  if (manifests[indexOfKey(manifests, objectKey(id))] !== undefined) return undefined;
  const { cluster } = setup.ports;
  const kind = await cluster.findKind({ group: id.group, kind: id.kind });
  const found = kind && (await readOrUnreadable(cluster, { id, apiVersion: apiVersionOf(kind) }));
  if (found?.kind === "unreadable") return "unproven";
  // A member that is not in Git is an orphan, which will be pruned.
  const willExist = found?.kind === "present" && !isMember(found.object, setup.rules);
  return willExist ? undefined : "missing-reference";
}

type ProvedObject = Pick<Manifest, "id" | "apiVersion" | "body">;

interface EditedManifest {
  readonly original: ProvedObject;
  readonly edited: ProvedObject;
  readonly drifts: readonly AdoptableDrift[];
  readonly defaults: readonly AdoptableDrift[];
}

/**
 * An apply shows that the live object can be updated. A create shows that the manifest is complete,
 * and does not rely on fields that another manual edit has left in the live object.
 */
async function dryRunEdit(
  { original, edited, drifts, defaults }: EditedManifest,
  { setup: { ports, rules } }: ProofContext,
): Promise<Fault | undefined> {
  const changes = [...drifts, ...defaults];
  const ref = { id: edited.id, apiVersion: edited.apiVersion };
  const observed = await readOrUnreadable(ports.cluster, ref);
  const live = observed.kind === "present" ? observed.object : {};
  async function create(manifest: ProvedObject): Promise<JsonObject | ClusterError> {
    const body = withoutAllocatedAddresses(withStackLabels(manifest.body, rules), live);
    return orRefusal(ports.cluster.dryRunCreate({ ref, body: dryRunCreateBody(body) }));
  }
  const body = withStackLabels(edited.body, rules);
  const applied = await orRefusal(
    ports.cluster.apply({ ref, body, isDryRun: true }).then(({ object }) => object),
  );
  const created = await create(edited);
  if (applied instanceof ClusterError) {
    // The planner removes such defaults before it applies, which a dry run cannot do.
    const removed = changes.flatMap(({ path, live: value }) =>
      value === undefined ? [parsePath(path) ?? []] : [],
    );
    const hasBlockingDefaults = !isEmptySet(findBlockingDefaults(live, body, fieldSetOf(removed)));
    if (!hasBlockingDefaults || created instanceof ClusterError) return faultOf(applied);
  }
  // Some objects cannot be created a second time, with or without the edit.
  const isInvalid = created instanceof ClusterError && created.code === "invalid";
  if (isInvalid && !((await create(original)) instanceof ClusterError)) return faultOf(created);
  // An apply keeps a field that is still live, whether or not the server would add it.
  const isStillLive = defaults.some((each) => storesLiveValues(live, [each]));
  const isAsMade = (isStillLive ? [created] : [applied, created]).some(
    (result) => !(result instanceof ClusterError) && storesLiveValues(result, changes),
  );
  return isAsMade ? undefined : { reason: "rejected" };
}

async function orRefusal(request: Promise<JsonObject>): Promise<JsonObject | ClusterError> {
  return request.catch((error: unknown) => {
    if (!(error instanceof ClusterError) || OUTAGE_CODES.has(error.code)) throw error;
    return error;
  });
}

/** The server's message is left out, because it may quote any value of the object. */
function faultOf({ code, fields }: ClusterError): Fault {
  const reason = REJECTION_CODES.has(code) ? "rejected" : "unproven";
  return { reason, detail: fields.length === 0 ? code : listText(fields, FIELDS_MAX) };
}
