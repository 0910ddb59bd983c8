import { type Json, listAt, objectAt, textAt } from "../../../model/object/json.ts";
import { groupOf, kindKey, type ObjectId } from "../../../model/object/object-id.ts";
import {
  findPodReferences,
  findPodSpecs,
  type PodReference,
  type PodTemplatePaths,
  storageClassReference,
} from "../../references/pod-references.ts";
import type { Gate } from "../model/edge.ts";
import type { GraphObject } from "../model/object-set.ts";

/** An object that must exist, or be ready, before another one works. */
export interface Prerequisite {
  readonly id: ObjectId;
  readonly gate: Extract<Gate["kind"], "exists" | "ready">;
  /** The dependent waits for this object even if it is not in Git. */
  readonly isRequiredOutsideGit?: boolean;
}

/** Finds what an object refers to in its pod specs and, for a built-in kind, in other fields. */
export function findPrerequisites(
  object: GraphObject,
  templates: PodTemplatePaths,
): readonly Prerequisite[] {
  const findForKind = FINDERS_BY_KIND.get(kindKey(object.id));
  return [
    ...findPodSpecs(object, templates)
      .flatMap(findPodReferences)
      .flatMap((each) => resolvePodReference(object, each)),
    ...(findForKind === undefined ? [] : findForKind(object)),
  ];
}

const RBAC = "rbac.authorization.k8s.io";

const FINDERS_BY_KIND: ReadonlyMap<string, (object: GraphObject) => readonly Prerequisite[]> =
  new Map([
    [`RoleBinding.${RBAC}`, roleBindingPrerequisites],
    [`ClusterRoleBinding.${RBAC}`, roleBindingPrerequisites],
    ["HorizontalPodAutoscaler.autoscaling", autoscalerPrerequisites],
    ["Ingress.networking.k8s.io", ingressPrerequisites],
    ["PersistentVolumeClaim", claimPrerequisites],
    ["Secret", tokenSecretPrerequisites],
    ["Endpoints", endpointsPrerequisites],
    ["StatefulSet.apps", statefulSetPrerequisites],
    ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", webhookPrerequisites],
    ["MutatingWebhookConfiguration.admissionregistration.k8s.io", webhookPrerequisites],
    ["ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io", policyBindingPrerequisites],
    ["MutatingAdmissionPolicyBinding.admissionregistration.k8s.io", policyBindingPrerequisites],
    ["APIService.apiregistration.k8s.io", apiServicePrerequisites],
  ]);

function roleBindingPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  const roleKind = textAt(body, "roleRef", "kind") ?? "";
  const roleNamespace = roleKind === "Role" ? id.namespace : "";
  const accounts = listAt(body, "subjects").filter(
    (subject) => textAt(subject, "kind") === "ServiceAccount",
  );
  return [
    prerequisite(
      { group: RBAC, kind: roleKind, namespace: roleNamespace },
      textAt(body, "roleRef", "name"),
    ),
    ...accounts.map((subject) => {
      const namespace = textAt(subject, "namespace") ?? id.namespace;
      return prerequisite(
        { group: "", kind: "ServiceAccount", namespace },
        textAt(subject, "name"),
      );
    }),
  ].flat();
}

function autoscalerPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  const target = objectAt(body, "spec", "scaleTargetRef");
  const group = groupOf(textAt(target, "apiVersion") ?? "");
  const kind = textAt(target, "kind") ?? "";
  return prerequisite({ group, kind, namespace: id.namespace }, textAt(target, "name"));
}

function ingressPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  const backends = [
    objectAt(body, "spec", "defaultBackend"),
    ...listAt(body, "spec", "rules")
      .flatMap((rule) => listAt(rule, "http", "paths"))
      .map((path) => objectAt(path, "backend")),
  ];
  const ingressClass = { group: "networking.k8s.io", kind: "IngressClass", namespace: "" };
  const service = { group: "", kind: "Service", namespace: id.namespace };
  return [
    ...prerequisite(ingressClass, textAt(body, "spec", "ingressClassName")),
    ...backends.flatMap((backend) => prerequisite(service, textAt(backend, "service", "name"))),
  ];
}

/**
 * The ServiceAccount of a token Secret. The token controller deletes the Secret if the account does
 * not exist.
 *
 * @see
 * https://kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin/#token-controller
 */
function tokenSecretPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  if (textAt(body, "type") !== "kubernetes.io/service-account-token") return [];
  const name = textAt(body, "metadata", "annotations", "kubernetes.io/service-account.name");
  return prerequisite({ ...id, kind: "ServiceAccount" }, name).map((each) => ({
    ...each,
    isRequiredOutsideGit: true,
  }));
}

/** The Service with the same name. The endpoints controller deletes Endpoints that have none. */
function endpointsPrerequisites({ id }: GraphObject): readonly Prerequisite[] {
  return prerequisite({ ...id, kind: "Service" }, id.name);
}

function claimPrerequisites(object: GraphObject): readonly Prerequisite[] {
  return resolvePodReference(
    object,
    storageClassReference(textAt(object.body, "spec", "storageClassName")),
  );
}

function statefulSetPrerequisites(object: GraphObject): readonly Prerequisite[] {
  return listAt(object.body, "spec", "volumeClaimTemplates").flatMap((claim) =>
    resolvePodReference(object, storageClassReference(textAt(claim, "spec", "storageClassName"))),
  );
}

/**
 * The Services of fail-closed webhooks. `Fail` is the default `failurePolicy` in
 * `admissionregistration.k8s.io/v1`.
 */
function webhookPrerequisites({ body }: GraphObject): readonly Prerequisite[] {
  return listAt(body, "webhooks")
    .filter((webhook) => (textAt(webhook, "failurePolicy") ?? "Fail") === "Fail")
    .flatMap((webhook) => readyService(objectAt(webhook, "clientConfig", "service")));
}

/**
 * The admission policy of a binding with parameters. Until the policy exists, the API server
 * accepts the binding only from a user who may read every kind.
 */
function policyBindingPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  if (objectAt(body, "spec", "paramRef") === undefined) return [];
  return prerequisite(
    { ...id, kind: id.kind.replace(/Binding$/, "") },
    textAt(body, "spec", "policyName"),
  );
}

function apiServicePrerequisites({ body }: GraphObject): readonly Prerequisite[] {
  return readyService(objectAt(body, "spec", "service"));
}

function readyService(reference: Json | undefined): readonly Prerequisite[] {
  const namespace = textAt(reference, "namespace") ?? "";
  const service = { group: "", kind: "Service", namespace };
  return prerequisite(service, textAt(reference, "name")).map(({ id }) => ({ id, gate: "ready" }));
}

function resolvePodReference(
  { id }: GraphObject,
  reference: PodReference,
): readonly Prerequisite[] {
  const { group, kind, name, isNamespaced } = reference;
  return prerequisite({ group, kind, namespace: isNamespaced ? id.namespace : "" }, name);
}

/** The object of this kind and name as an `exists` prerequisite, or none if the name is unset. */
function prerequisite(
  kindAndNamespace: Omit<ObjectId, "name">,
  name: string | undefined,
): readonly Prerequisite[] {
  return name === undefined || name === ""
    ? []
    : [{ id: { ...kindAndNamespace, name }, gate: "exists" }];
}
