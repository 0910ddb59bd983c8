import { findProducedSecret } from "../../catalogue/security/secret-producers.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { Orphan } from "./dependents.ts";

/** The object in Git that now provides the Secret that the orphan produces: another producer, or the Secret itself. */
export function findSecretSuccessor(
  { ref, object }: Orphan,
  { desired, memos, otherStacks }: Snapshot,
): ObjectKey | undefined {
  const secret = findProducedSecret(ref.id, object);
  if (secret === undefined) return undefined;
  return [desired, ...otherStacks.all()]
    .map(({ manifests }) => memos.call(indexProviders, manifests).get(objectKey(secret)))
    .find((each) => each !== undefined);
}

function indexProviders(manifests: readonly Manifest[]): ReadonlyMap<ObjectKey, ObjectKey> {
  return new Map(
    manifests.flatMap(({ id, body }) => {
      const secret = kindKey(id) === "Secret" ? id : findProducedSecret(id, body);
      return secret === undefined ? [] : [[objectKey(secret), objectKey(id)] as const];
    }),
  );
}
