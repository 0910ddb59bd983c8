import { RESOURCE_SET } from "../../../core/catalogue/delivery/agents.ts";
import { profileOf } from "../../../core/catalogue/profiles/profiles.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { argoNamespaceOf } from "../../../core/compat/argocd/surroundings.ts";
import { predecessorsOf } from "../../../core/compat/tools/tools.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { TLS_CERTIFICATES_NAME } from "../../../core/config/surroundings/credentials.ts";
import { LIVE_SELECTIONS } from "../../../core/config/surroundings/objects.ts";
import { editsSecretRef } from "../../../core/drift/disclosure/withheld-edits.ts";
import { revisionIndexName } from "../../../core/model/base/stack-object-name.ts";
import { parseKind } from "../../../core/model/object/object-id.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import { inputsSecretId } from "../../../core/state/objects/inputs-secret.ts";
import { stateConfigMapId } from "../../../core/state/objects/state-config-map.ts";
import { needsSeveralSecrets } from "../../revisions/index-writer.ts";
import { SECRET_VERBS } from "../../revisions/secrets.ts";
import { type AccessRule, type AccessRules, APPLY, READ, SECRET, WATCH } from "./access-rule.ts";
import type { ChartReads } from "./charts.ts";

const LEASE = parseKind("Lease.coordination.k8s.io");
export const DIGEST_KEYS_NAME = "lockstep-digest-keys";

interface StateInputs extends ChartReads {
  readonly stack: StackConfig;
  readonly desired: Pick<DesiredState, "manifests">;
}

/**
 * Access to a stack's state in the agent's namespace.
 * @param needsDigestKeys Whether the stack restarts workloads when a Secret or ConfigMap changes.
 * Changes are detected with keyed hashes of the content.
 */
export function stateAccess(
  { stack, desired, lookups }: StateInputs,
  namespace: string,
  needsDigestKeys: boolean,
): AccessRules {
  const stateId = stateConfigMapId(stack.name, namespace);
  const needsInputsSecret =
    stack.substitute !== undefined ||
    lookups !== undefined ||
    desired.manifests.some(({ rendering }) => rendering !== undefined);
  const accessRules: AccessRule[] = [
    { ...stateId, verbs: [...READ, ...APPLY] },
    { ...LEASE, namespace, verbs: ["get", ...APPLY] },
    { ...editsSecretRef(stack.name, namespace).id, verbs: SECRET_VERBS, isOptional: true },
  ];
  if (needsDigestKeys) {
    accessRules.push({ ...SECRET, namespace, name: DIGEST_KEYS_NAME, verbs: READ });
  }
  if (needsInputsSecret) accessRules.push({ ...inputsSecretId(stateId), verbs: ["get", "patch"] });
  // RBAC cannot limit `create` by name.
  if (needsDigestKeys || needsInputsSecret) {
    accessRules.push({ ...SECRET, namespace, verbs: ["create"] });
  }
  for (const earlierStateId of stack.renamedFrom.map((name) => stateConfigMapId(name, namespace))) {
    const ids = [earlierStateId, inputsSecretId(earlierStateId), { ...earlierStateId, ...LEASE }];
    accessRules.push(...ids.map((id) => ({ ...id, verbs: ["get", "delete"] })));
  }
  return accessRules;
}

/**
 * Access to a stack's stored revisions. A small stack has one Secret, which a rule can name. The
 * Secrets of a large one get new names, and many children's are listed at once. A stack syncs
 * without any of this.
 */
export function revisionAccess(
  { stack, desired, lookups }: StateInputs,
  namespace: string,
): AccessRules {
  const secrets = { ...SECRET, namespace, isOptional: true };
  // Whatever is left under an earlier name, or from before `history.revisions: 0`, is deleted.
  const rules = [stack.name, ...stack.renamedFrom].map((name) => ({
    ...secrets,
    name: revisionIndexName(name),
    verbs: ["get", "delete"],
  }));
  if (stack.history.revisions === 0) return rules;
  const content = JSON.stringify([desired.manifests, lookups]);
  const name = needsSeveralSecrets(content, stack) ? "" : revisionIndexName(stack.name);
  return [
    ...rules,
    { ...secrets, name, verbs: SECRET_VERBS },
    { ...secrets, name: DIGEST_KEYS_NAME, verbs: ["get", ...APPLY] },
    ...(declaresChildren(stack) ? [{ ...secrets, verbs: ["list"] }] : []),
  ];
}

/**
 * Access that a parent needs for future children. RBAC cannot match name prefixes, so the rules
 * for their state cover the agent's whole namespace.
 */
export function childAccess(stack: StackConfig, namespace: string): AccessRules {
  if (!declaresChildren(stack)) return [];
  return [
    { ...parseKind("ConfigMap"), namespace, verbs: [...READ, ...APPLY, "delete"] },
    { ...SECRET, namespace, verbs: ["get", ...APPLY, "delete"] },
    { ...SECRET, namespace, name: DIGEST_KEYS_NAME, verbs: READ },
    ...(stack.children?.allow.serviceAccounts ?? []).flatMap(impersonationAccess),
    ...(stack.environments
      ? [
          {
            ...parseKind("ServiceAccount"),
            ...stack.environments.serviceAccount,
            verbs: ["impersonate"],
          },
        ]
      : []),
  ];
}

/**
 * Access to the workloads, objects and Leases that show whether Flux or Argo CD still runs. Either may be
 * installed in any namespace.
 */
export function otherAgentAccess(stack: StackConfig): AccessRules {
  if (stack.mode === "off") return [];
  return predecessorsOf(stack).flatMap(({ controllers, workloadKinds }) =>
    [
      ...workloadKinds.map((kind) => ({ group: "apps", kind })),
      ...controllers
        .flatMap(({ kinds }) => kinds)
        .filter((kind) => kind !== RESOURCE_SET || stack.resourceSet !== undefined)
        .map(parseKind),
      ...controllers.flatMap(({ lease }) => (lease === undefined ? [] : { ...LEASE, name: lease })),
    ].map((rule) => ({ ...rule, verbs: WATCH })),
  );
}

/** Access to the projects, Secrets and settings in Argo CD's namespace, for the children that it declares. */
export function argoAccess(stack: StackConfig): AccessRules {
  if (!profileOf(stack).hasSharedLogins) return [];
  const namespace = argoNamespaceOf(stack);
  const watches = LIVE_SELECTIONS.map(({ apiVersion, kind, name }) => ({
    group: apiVersion.replace(/\/?v[^/]*$/, ""),
    kind,
    namespace,
    name,
    verbs: WATCH,
  }));
  const certificates = { group: "", kind: "ConfigMap", namespace, name: TLS_CERTIFICATES_NAME };
  return [...watches, { ...certificates, verbs: ["get"] }];
}

/**
 * The rule to impersonate the accounts that match a `namespace/name` pattern. RBAC has no patterns,
 * so only two forms with a wildcard get a rule: a fixed name in a namespace such as `team-*` is
 * granted in every namespace, and the name `*` is granted in one fixed namespace. Other patterns
 * would grant too much, so each child instead gets a rule for the account that it names.
 */
function impersonationAccess(pattern: string): AccessRules {
  const [namespace = "", name = ""] = pattern.split("/");
  const rule = { ...parseKind("ServiceAccount"), verbs: ["impersonate"] };
  const isOneNamespace = !namespace.includes("*");
  if (!name.includes("*")) return [{ ...rule, namespace: isOneNamespace ? namespace : "", name }];
  return isOneNamespace && name === "*" ? [{ ...rule, namespace }] : [];
}
