import { type JsonObject, objectAt, textAt } from "../../../src/core/object/json.ts";
import { invalidObject } from "../base/fault.ts";
import { PODS, placeIn } from "./model/collections.ts";
import type { Resource } from "./model/resource.ts";

type Answer = NonNullable<Resource["answer"]>;

/** The embedded cluster has no authorization: its token allows everything. */
const ALLOWED: JsonObject = { allowed: true };

const EVERYTHING: JsonObject = {
  resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"] }],
  nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
  incomplete: false,
};

/** There is only one user, the holder of the token. */
const USER: JsonObject = { username: "admin", groups: ["system:masters", "system:authenticated"] };

const ANSWERS: ReadonlyMap<string, Answer> = new Map<string, Answer>([
  ["SelfSubjectAccessReview", answerAccess],
  ["LocalSubjectAccessReview", answerAccess],
  ["SubjectAccessReview", answerAccess],
  ["SelfSubjectRulesReview", (object) => ({ ...object, status: EVERYTHING })],
  ["SelfSubjectReview", (object) => ({ ...object, status: { userInfo: USER } })],
  [
    "TokenReview",
    (object) => ({ ...object, status: { user: {}, error: "tokens are not reviewed" } }),
  ],
  ["Binding", answerBinding],
]);

/** The handler for a kind that is never stored, or `undefined` for any other kind. */
export function answerReview(kind: string): Answer | undefined {
  return ANSWERS.get(kind);
}

/** @throws {StatusError} 422 unless exactly one kind of attributes is set. */
function answerAccess(object: JsonObject): JsonObject {
  const spec = objectAt(object, "spec") ?? {};
  const asked = ["resourceAttributes", "nonResourceAttributes"].filter((each) => spec[each]);
  if (asked.length === 1) return { ...object, status: ALLOWED };
  const field = asked.length === 0 ? "spec.resourceAttributes" : "spec.nonResourceAttributes";
  const detail =
    asked.length === 0
      ? "exactly one of nonResourceAttributes or resourceAttributes must be specified"
      : "cannot be specified in combination with resourceAttributes";
  throw invalidObject({ group: "authorization.k8s.io", kind: "", name: "" }, [
    { kind: "invalid", field, detail },
  ]);
}

/** Assigns the pod to the binding's node. */
function answerBinding(object: JsonObject, world: Parameters<Answer>[1]): JsonObject {
  const place = placeIn(PODS, object);
  const pod = world.store.get(place);
  const nodeName = textAt(object, "target", "name");
  if (pod !== undefined && nodeName !== undefined) {
    world.store.put(place, { ...pod, spec: { ...objectAt(pod, "spec"), nodeName } });
  }
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 };
}
