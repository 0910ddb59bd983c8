import {
  findProducedSecret,
  isIndependentIssuer,
  SECRET_PRODUCERS,
} from "../../../catalogue/security/secret-producers.ts";
import { kindKey, type ObjectId, objectKey } from "../../../model/object/object-id.ts";
import { type ConfigReference, findConfigReferences } from "../../references/config-references.ts";
import { findFieldReferences } from "../../references/field-references.ts";
import { findPodSpecs, referenceTo } from "../../references/pod-references.ts";
import { type Edge, makeEdge } from "../model/edge.ts";
import type { GraphObject, ObjectSet } from "../model/object-set.ts";
import type { AssociationIndex } from "./association-index.ts";

const CONTENT_ORIGIN = "structure:secret-content";
const PRODUCER_ORIGIN = "structure:secret-producer";
const OPTIONAL_ORIGIN = "structure:optional-secret";

interface SecretUse extends Partial<Pick<ConfigReference, "isOptional" | "isImagePullSecret">> {
  readonly id: ObjectId;
}

/**
 * Orders the consumers of a Secret after the resources that produce it. The gate is `exists`, as for the
 * Secret itself, so hooks and rollbacks treat the two alike. See also `waitsForSecretContent`.
 */
export function findProducerEdges(
  set: ObjectSet,
  associations: AssociationIndex,
  associationEdges: readonly Edge[],
): readonly Edge[] {
  const producers = [...SECRET_PRODUCERS.keys()]
    .flatMap((kind) => set.byKind.get(kind) ?? [])
    .flatMap(({ id, body }) => {
      const secret = findProducedSecret(id, body);
      return secret === undefined ? [] : [{ id, secret: objectKey(secret) }];
    });
  if (producers.length === 0) return [];
  const bySecret = Map.groupBy(producers, ({ secret }) => secret);
  const edgesFrom = Map.groupBy(associationEdges, ({ dependent }) => objectKey(dependent));
  return set.objects.flatMap((object) => {
    const key = objectKey(object.id);
    const associated = (edgesFrom.get(key) ?? []).flatMap(({ informational, target }) =>
      informational ? [] : [{ id: target }],
    );
    return [...findSecretUses(object, set, associations), ...associated].flatMap((use) =>
      (bySecret.get(objectKey(use.id)) ?? [])
        .filter(({ id }) => objectKey(id) !== key)
        .map(({ id: target }) => {
          const edges = edgesFrom.get(objectKey(target)) ?? [];
          const weakerOrigin = canStartWithout(use) ? OPTIONAL_ORIGIN : PRODUCER_ORIGIN;
          const origin = mayNeedConsumer(target, use, edges, set) ? weakerOrigin : CONTENT_ORIGIN;
          return makeEdge(
            { dependent: object.id, target, gate: { kind: "exists" }, origin },
            { isOptional: true },
          );
        }),
    );
  });
}

/** Whether a change of the dependent also waits until the target has written its Secret. */
export function waitsForSecretContent({ origin }: Edge): boolean {
  return origin.includes(CONTENT_ORIGIN);
}

/** Whether the dependent can start without the Secret, and its producer may need that. */
export function mayPrecedeProducer({ origin }: Edge): boolean {
  return origin === OPTIONAL_ORIGIN;
}

function canStartWithout({ isOptional, isImagePullSecret }: SecretUse): boolean {
  return isOptional === true || isImagePullSecret === true;
}

function findSecretUses(
  object: GraphObject,
  { templates }: ObjectSet,
  associations: AssociationIndex,
): readonly SecretUse[] {
  const inPods = findPodSpecs(object, templates)
    .flatMap(findConfigReferences)
    .map((each) => ({ ...each, id: referenceTo(each.kind, object.id.namespace, each.name) }));
  const inFields = associations
    .get(kindKey(object.id))
    .filter(({ selector, annotation }) => selector === "source" && annotation === undefined)
    .flatMap((association) => findFieldReferences(object, association));
  return [...inPods, ...inFields];
}

/**
 * Whether the Secret may appear only after the consumer runs, as when that answers an ACME challenge. A pod
 * starts without its pull secrets, and may be the operator itself.
 */
function mayNeedConsumer(
  id: ObjectId,
  use: SecretUse,
  producerEdges: readonly Edge[],
  set: ObjectSet,
): boolean {
  const producer = SECRET_PRODUCERS.get(kindKey(id)) ?? {};
  if (use.isImagePullSecret === true) return true;
  if (producer.issuer === undefined) return producer.isFetched === true && use.isOptional === true;
  const issuerOrigin = `association:${producer.issuer.field}`;
  return !producerEdges.some(
    ({ origin, target }) =>
      origin === issuerOrigin &&
      isIndependentIssuer(producer, set.byKey.get(objectKey(target))?.body ?? {}),
  );
}
