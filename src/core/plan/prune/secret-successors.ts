import { isEntryTrue } from "../../catalogue/schema/entries.ts";
import {
  CERTIFICATE_SHIM,
  findProducedSecret,
  findRequestedSecrets,
  SECRET_PRODUCERS,
} from "../../catalogue/security/secret-producers.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
  parseObjectId,
} from "../../model/object/object-id.ts";
import { findStatusQueries, isLiveRolledOut } from "../context/endpoints.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { KeepReason } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { Orphan } from "./dependents.ts";

/** An object in Git that is a Secret, or has an operator write one. */
interface SecretProvider {
  readonly manifest: Manifest;
  /** The other stack that has it, if this one does not. */
  readonly stacks: readonly string[];
}

/** The object in Git that now provides the Secret that the orphan produces: another producer, or the Secret itself. */
export function findSecretSuccessor(
  { ref, object }: Pick<Orphan, "ref" | "object">,
  snapshot: Snapshot,
): ObjectKey | undefined {
  const secret = findProducedSecret(ref.id, object);
  const provider = secret && findProvider(objectKey(secret), snapshot);
  return provider && objectKey(provider.manifest.id);
}

/** Whether the successor can take the orphan's Secret. If not, the Secret goes, and the successor creates it again. */
export function canHandOverSecret(orphan: ObjectId, successor: ObjectKey): boolean {
  const { refusesSiblings } = SECRET_PRODUCERS.get(kindKey(orphan))?.takeOver ?? {};
  return refusesSiblings !== true || parseObjectId(successor)?.group !== orphan.group;
}

/**
 * Keeps an orphaned Secret that an object in Git now produces, and releases it once the operator has
 * taken it over. Until then it stays a member, so that it is pruned if the producer leaves Git again.
 */
export function explainHandover(
  { key, ref, object }: Omit<Orphan, "keepReason">,
  context: PlanContext,
): Queried<KeepReason | undefined> {
  const provider = kindKey(ref.id) === "Secret" ? findProvider(key, context.snapshot) : undefined;
  if (provider === undefined) return withoutQueries(undefined);
  const { manifest, stacks } = provider;
  const producer = objectKey(manifest.id);
  const hasStatus = SECRET_PRODUCERS.has(kindKey(manifest.id));
  const isTakenOver = hasStatus
    ? context.states.get(producer)?.isPending !== true && isLiveRolledOut(manifest.id, context)
    : annotationOf(object, CERTIFICATE_SHIM.mark) !== undefined;
  if (isTakenOver) {
    const reason = `${producer} has taken it over, so Lockstep stops managing it instead`;
    return withoutQueries({ reason, keptAs: "released" });
  }
  const obstacle = findObstacle(object, manifest);
  const reason = `it stays for ${producer} to take over${obstacle === undefined ? "" : `; ${obstacle}`}`;
  const queries = hasStatus ? findStatusQueries(context, [manifest.id]) : [];
  return { value: { reason, blockingStacks: stacks }, queries };
}

/** Why the operator cannot take the Secret over, and what to do. */
function findObstacle(secret: JsonObject, { id, body }: Manifest): string | undefined {
  const { typeField, defaultType, consent, refuses } =
    SECRET_PRODUCERS.get(kindKey(id))?.takeOver ?? {};
  if (refuses !== undefined && isEntryTrue(refuses.when, body)) {
    return `to let the operator overwrite it, ${refuses.advice}`;
  }
  if (consent?.annotations.every((key) => annotationOf(secret, key) !== "true") === true) {
    return describeConsent(id, body);
  }
  const type = textAt(secret, "type") ?? "Opaque";
  const newType = (typeField && textAt(body, ...typeField)) || (defaultType ?? type);
  if (secret["immutable"] !== true && newType === type) return undefined;
  const { name, namespace } = idOf(secret);
  const cause = newType === type ? "it is immutable" : "its type cannot change";
  return `${cause}, so have it created again: kubectl delete secret ${name} -n ${namespace}`;
}

/** What to do for a producer whose operator reports that it may not take over the existing Secret. */
export function explainRefusedTakeOver(live: JsonObject): string | undefined {
  const id = idOf(live);
  const { isMissing } = SECRET_PRODUCERS.get(kindKey(id))?.takeOver?.consent ?? {};
  return isEntryTrue(isMissing, live) ? describeConsent(id, live) : undefined;
}

function describeConsent(id: ObjectId, body: JsonObject): string | undefined {
  const { consent } = SECRET_PRODUCERS.get(kindKey(id))?.takeOver ?? {};
  const secret = findProducedSecret(id, body);
  if (consent === undefined || secret === undefined) return undefined;
  const command = `kubectl annotate secret ${secret.name} -n ${secret.namespace} ${consent.annotations[0]}=true`;
  return `to let the operator overwrite the existing Secret, run "${command}", and ${consent.retry}`;
}

function findProvider(
  secret: ObjectKey,
  { desired, memos, otherStacks }: Snapshot,
): SecretProvider | undefined {
  const candidates = [
    { manifests: desired.manifests, stacks: [] },
    ...otherStacks.all().map(({ manifests, name }) => ({ manifests, stacks: [name] })),
  ];
  return candidates
    .flatMap(({ manifests, stacks }) => {
      const manifest = memos.call(indexSecretProviders, manifests).get(secret);
      return manifest === undefined ? [] : [{ manifest, stacks }];
    })
    .at(0);
}

/** Later entries win, so a Certificate in Git goes before an Ingress that asks for the same Secret. */
export function indexSecretProviders(
  manifests: readonly Manifest[],
): ReadonlyMap<ObjectKey, Manifest> {
  const requested = manifests.flatMap((each) =>
    findRequestedSecrets(each.id, each.body).map((secret) => [objectKey(secret), each] as const),
  );
  const provided = manifests.flatMap((each) => {
    const secret = kindKey(each.id) === "Secret" ? each.id : findProducedSecret(each.id, each.body);
    return secret === undefined ? [] : [[objectKey(secret), each] as const];
  });
  return new Map([...requested, ...provided]);
}
