import { renderJson } from "../../../src/cli/output/document.ts";
import { isJsonObject, listAt, textAt, textsAt } from "../../../src/core/model/object/json.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { AuditEntry } from "../cluster/audit-log.ts";

/** The kinds that a random state may contain, by resource name. */
const KINDS: Readonly<Record<string, string>> = {
  configmaps: "ConfigMap",
  secrets: "Secret",
  serviceaccounts: "ServiceAccount",
  services: "Service",
  namespaces: "Namespace",
  deployments: "Deployment",
  statefulsets: "StatefulSet",
  jobs: "Job",
  roles: "Role",
  rolebindings: "RoleBinding",
  horizontalpodautoscalers: "HorizontalPodAutoscaler",
  poddisruptionbudgets: "PodDisruptionBudget",
  networkpolicies: "NetworkPolicy",
  customresourcedefinitions: "CustomResourceDefinition",
  elasticsearches: "Elasticsearch",
  kibanas: "Kibana",
  parcels: "Parcel",
  validatingadmissionpolicies: "ValidatingAdmissionPolicy",
  validatingadmissionpolicybindings: "ValidatingAdmissionPolicyBinding",
};

/** A request by the agent to change one of the stack's objects. */
export interface SentWrite {
  /** The object's id, as in the status. */
  readonly id: string;
  readonly verb: string;
  readonly entry: AuditEntry;
}

/**
 * The agent's writes to the stack's objects, in the order they were sent. Events and writes in the
 * agent's own namespace are excluded.
 */
export function sentWrites(
  entries: readonly AuditEntry[],
  agentNamespace: string,
): readonly SentWrite[] {
  return entries
    .filter(({ resource }) => resource !== "events")
    .filter(({ namespace, resource, name }) =>
      resource === "namespaces" ? name !== agentNamespace : namespace !== agentNamespace,
    )
    .toSorted((a, b) => (a.at < b.at ? -1 : 1))
    .map((entry) => ({ id: idOf(entry), verb: verbOf(entry), entry }));
}

function idOf({ group, resource, namespace, name }: AuditEntry): string {
  const kind = KINDS[resource] ?? resource;
  const scope = resource === "namespaces" ? "" : namespace;
  return [group === "" ? kind : `${kind}.${group}`, scope, name]
    .filter((part) => part !== "")
    .join("/");
}

/**
 * Names a request as a plan does. A forced patch is an `apply`, or a `create` if it has no uid. An
 * unforced patch is a `transfer` of field ownership. Other requests keep the server's verb.
 */
function verbOf({ verb, uri, body }: AuditEntry): string {
  if (verb !== "patch") return verb;
  const isApply = new URL(uri, "https://server").searchParams.get("force") === "true";
  if (!isApply) return "transfer";
  return textAt(body, "metadata", "uid") === undefined ? "create" : "apply";
}

/**
 * One line for each written object, with its requests in order, such as
 * `ConfigMap/shop/web transfer, apply`.
 */
export function writeLines(writes: readonly Pick<SentWrite, "id" | "verb">[]): readonly string[] {
  const verbs = new Map<string, readonly string[]>();
  for (const { id, verb } of writes) verbs.set(id, [...(verbs.get(id) ?? []), verb]);
  return [...verbs].map(([id, objectVerbs]) => `${id} ${objectVerbs.join(", ")}`).toSorted();
}

/** The planned writes in the format of `writeLines`, from what `plan --output json` prints. */
export function plannedLines(status: StackStatus): readonly string[] {
  const document: unknown = JSON.parse(renderJson({ stacks: [status] }));
  const [stack] = isJsonObject(document) ? listAt(document, "stacks") : [];
  return [...listAt(stack, "objects"), ...listAt(stack, "orphans")]
    .flatMap((each) => {
      const writes = textsAt(each, "writes");
      return writes.length === 0 ? [] : [`${textAt(each, "id") ?? ""} ${writes.join(", ")}`];
    })
    .toSorted();
}
