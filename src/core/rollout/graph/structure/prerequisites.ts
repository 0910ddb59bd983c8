import { type Json, listAt, objectAt, textAt } from "../../../model/object/json.ts";
import { groupOf, kindKey, type ObjectId } from "../../../model/object/object-id.ts";
import {
  findPodReferences,
  findPodSpecs,
  type PodTemplatePaths,
  referenceTo,
  storageClassOf,
} from "../../references/pod-references.ts";
import type { Gate } from "../model/edge.ts";
import type { GraphObject } from "../model/object-set.ts";

/** An object that must exist, or be ready, before another one works. */
export interface Prerequisite {
  readonly id: ObjectId;
  /** By default, `exists`. */
  readonly gate?: Extract<Gate["kind"], "exists" | "ready">;
  /** The dependent waits for this object even if it is not in Git. */
  readonly isRequiredOutsideGit?: boolean;
}

/** Finds what an object refers to in its pod specs and, for a built-in kind, in other fields. */
export function findPrerequisites(
  object: GraphObject,
  templates: PodTemplatePaths,
): readonly Prerequisite[] {
  const fromPods = findPodSpecs(object, templates).flatMap((spec) =>
    findPodReferences(spec, object.id.namespace),
  );
  const fromFields = FINDERS_BY_KIND.get(kindKey(object.id))?.(object) ?? [];
  return [...fromPods.map((id) => ({ id })), ...fromFields.filter(({ id }) => id.name !== "")];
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
  const kind = textAt(body, "roleRef", "kind") ?? "";
  const name = textAt(body, "roleRef", "name") ?? "";
  const accounts = listAt(body, "subjects")
    .filter((subject) => textAt(subject, "kind") === "ServiceAccount")
    .map((subject) => ({
      id: referenceTo(
        "ServiceAccount",
        textAt(subject, "namespace") ?? id.namespace,
        textAt(subject, "name"),
      ),
    }));
  const namespace = kind === "Role" ? id.namespace : "";
  return [{ id: { group: RBAC, kind, namespace, name } }, ...accounts];
}

function autoscalerPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  const target = objectAt(body, "spec", "scaleTargetRef");
  const group = groupOf(textAt(target, "apiVersion") ?? "");
  const kind = textAt(target, "kind") ?? "";
  return [{ id: { group, kind, namespace: id.namespace, name: textAt(target, "name") ?? "" } }];
}

function ingressPrerequisites({ id, body }: GraphObject): readonly Prerequisite[] {
  const backends = [
    objectAt(body, "spec", "defaultBackend"),
    ...listAt(body, "spec", "rules")
      .flatMap((rule) => listAt(rule, "http", "paths"))
      .map((path) => objectAt(path, "backend")),
  ];
  return [
    referenceTo("IngressClass.networking.k8s.io", "", textAt(body, "spec", "ingressClassName")),
    ...backends.map((each) =>
      referenceTo("Service", id.namespace, textAt(each, "service", "name")),
    ),
  ].map((target) => ({ id: target }));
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
  return [{ id: referenceTo("ServiceAccount", id.namespace, name), isRequiredOutsideGit: true }];
}

/** The Service with the same name. The endpoints controller deletes Endpoints that have none. */
function endpointsPrerequisites({ id }: GraphObject): readonly Prerequisite[] {
  return [{ id: { ...id, kind: "Service" } }];
}

function claimPrerequisites({ body }: GraphObject): readonly Prerequisite[] {
  return [{ id: storageClassOf(body) }];
}

function statefulSetPrerequisites({ body }: GraphObject): readonly Prerequisite[] {
  return listAt(body, "spec", "volumeClaimTemplates").map((each) => ({ id: storageClassOf(each) }));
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
  const name = textAt(body, "spec", "policyName") ?? "";
  return [{ id: { ...id, kind: id.kind.replace(/Binding$/, ""), name } }];
}

function apiServicePrerequisites({ body }: GraphObject): readonly Prerequisite[] {
  return readyService(objectAt(body, "spec", "service"));
}

function readyService(reference: Json | undefined): readonly Prerequisite[] {
  const namespace = textAt(reference, "namespace") ?? "";
  return [{ id: referenceTo("Service", namespace, textAt(reference, "name")), gate: "ready" }];
}
