import { type JsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { invalidObject } from "../base/field-error.ts";
import { locationIn, PODS } from "./model/collections.ts";
import type { Resource } from "./model/resource.ts";

type VirtualCreateHandler = NonNullable<Resource["handleVirtualCreate"]>;

/**
 * The result of every access review. The embedded cluster has no authorization, so everything is
 * allowed.
 */
const ALLOWED_STATUS: JsonObject = { allowed: true };

const ALLOW_ALL_RULES: JsonObject = {
  resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"] }],
  nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
  incomplete: false,
};

/** The embedded cluster's only user: every client that sends its bearer token. */
const USER: JsonObject = { username: "admin", groups: ["system:masters", "system:authenticated"] };

const HANDLERS: ReadonlyMap<string, VirtualCreateHandler> = new Map<string, VirtualCreateHandler>([
  ["SelfSubjectAccessReview", reviewAccess],
  ["LocalSubjectAccessReview", reviewAccess],
  ["SubjectAccessReview", reviewAccess],
  ["SelfSubjectRulesReview", (object) => ({ ...object, status: ALLOW_ALL_RULES })],
  ["SelfSubjectReview", (object) => ({ ...object, status: { userInfo: USER } })],
  [
    "TokenReview",
    (object) => ({ ...object, status: { user: {}, error: "tokens are not reviewed" } }),
  ],
  ["Binding", handleBinding],
]);

/** The handler for a kind that is never stored, or `undefined` for any other kind. */
export function virtualCreateHandlerOf(kind: string): VirtualCreateHandler | undefined {
  return HANDLERS.get(kind);
}

/**
 * Handles an access review, and allows the access.
 * @throws {StatusError} 422 unless exactly one of `resourceAttributes` and `nonResourceAttributes` is
 * set.
 */
function reviewAccess(object: JsonObject): JsonObject {
  const spec = objectAt(object, "spec") ?? {};
  const attributes = ["resourceAttributes", "nonResourceAttributes"].filter((each) => spec[each]);
  if (attributes.length === 1) return { ...object, status: ALLOWED_STATUS };
  const field = attributes.length === 0 ? "spec.resourceAttributes" : "spec.nonResourceAttributes";
  const detail =
    attributes.length === 0
      ? "exactly one of nonResourceAttributes or resourceAttributes must be specified"
      : "cannot be specified in combination with resourceAttributes";
  throw invalidObject({ group: "authorization.k8s.io", kind: "", name: "" }, [
    { kind: "invalid", field, detail },
  ]);
}

/** Assigns the pod to the binding's node. */
function handleBinding(
  object: JsonObject,
  context: Parameters<VirtualCreateHandler>[1],
  { isDryRun }: Parameters<VirtualCreateHandler>[2],
): JsonObject {
  const location = locationIn(PODS, object);
  const pod = context.store.get(location);
  const nodeName = textAt(object, "target", "name");
  if (pod !== undefined && nodeName !== undefined && !isDryRun) {
    context.store.put(location, { ...pod, spec: { ...objectAt(pod, "spec"), nodeName } });
  }
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 };
}
