import { profileOf } from "../../catalogue/profiles/profiles.ts";
// What a child may do with its ancestors' keys and variables once it has other rights than they have.

import { dequal } from "dequal";
import type { StackConfig, Tenant } from "../../config/agent-config.ts";
import { permitsAllNamespaces, permitsNamespace } from "../../config/values/project-limits.ts";
import { holdsSecret } from "../../manifests/inputs/secret-fields.ts";
import type { SecretRef, TenantKeyLimit } from "../../manifests/render/settings.ts";

/** Flux's own Secrets are there, beside the accounts of Kustomizations that deploy elsewhere. */
const FLUX_NAMESPACE = "flux-system";

interface Family {
  readonly parent: StackConfig;
  /** From `inheritableSettingsOf`. */
  readonly inherited: StackConfig;
  readonly child: StackConfig;
  readonly setsNamespace: boolean;
}

/** Whether the child gives up rights that it would inherit, so that other people may commit to it. */
export function hasOwnRights({ parent, inherited, child }: Family): boolean {
  return (
    (child.parent?.environment !== undefined && parent.parent?.environment === undefined) ||
    !dequal(child.serviceAccount, parent.serviceAccount) ||
    !dequal(limitsOf(child), limitsOf(inherited))
  );
}

function limitsOf({ allow }: StackConfig): readonly ReadonlySet<string>[] {
  const projects = allow?.projects?.filter((each) => !permitsAllNamespaces(each));
  return [allow?.namespaces, allow?.kinds, projects?.map(({ name }) => name)].map(
    (each) => new Set(each),
  );
}

/** The child's `tenant`. `undefined` if it has the rights of its top-level stack. */
export function tenantOf(family: Family): Tenant | undefined {
  const { parent, inherited } = family;
  // An account passes through Flux and Argo CD objects, but a project does not.
  const above = parent.tenant?.namespaces === undefined ? inherited.tenant : parent.tenant;
  const tenant = hasOwnRights(family)
    ? { namespaces: ownNamespacesOf(family, above), secrets: [] }
    : above;
  const named = [namedKeysOf(family), namedLoginOf(family)].flatMap((ref) =>
    ref ? keyOf(ref) : [],
  );
  return tenant && { ...tenant, secrets: [...new Set([...tenant.secrets, ...named])] };
}

function namedKeysOf({ inherited, child }: Family): SecretRef | undefined {
  const ref = child.decryption?.secretRef;
  return ref === inherited.decryption?.secretRef ? undefined : ref;
}

function namedLoginOf({ inherited, child }: Family): SecretRef | undefined {
  // A shared login may serve a whole server, and an environment's is not the author's.
  if (profileOf(child).hasSharedLogins || child.parent?.environment) return undefined;
  const ref = child.source.secretRef;
  return ref === inherited.source.secretRef ? undefined : ref;
}

/** A tenant writes the declarations of its own children, so these cannot add a namespace. */
function ownNamespacesOf(family: Family, above: Tenant | undefined): Tenant["namespaces"] {
  const { parent, child } = family;
  const own = declaredNamespacesOf(family);
  const isDelegated =
    parent.serviceAccount !== undefined && !dequal(parent.serviceAccount, child.serviceAccount);
  const limit = isDelegated ? undefined : above?.namespaces;
  return own?.filter((each) => limit?.includes(each) ?? true) ?? limit;
}

function declaredNamespacesOf({ parent, child, setsNamespace }: Family): Tenant["namespaces"] {
  const { allow, namespace, serviceAccount } = child;
  if (allow !== undefined && allow.namespaces.length > 0) return allow.namespaces;
  if (serviceAccount === undefined || dequal(serviceAccount, parent.serviceAccount)) {
    return (allow?.projects ?? []).length > 0 ? undefined : [namespace];
  }
  if (setsNamespace) return [namespace];
  return serviceAccount.namespace === FLUX_NAMESPACE ? [] : [serviceAccount.namespace];
}

/** Whether the Secret was given to the stack as a tenant, and not to an ancestor with other rights. */
export function isOwnSecret({ tenant }: StackConfig, ref: SecretRef | undefined): boolean {
  return ref !== undefined && tenant?.secrets.includes(keyOf(ref)) === true;
}

function keyOf({ namespace, name }: SecretRef): string {
  return `${namespace}/${name}`;
}

/** `undefined` if the stack may decrypt any file with its keys. */
export function keyLimitOf(stack: StackConfig): TenantKeyLimit | undefined {
  const { allow, decryption, tenant } = stack;
  if (tenant === undefined || decryption?.shareWithTenants === true) return undefined;
  return {
    ownsSecret: isOwnSecret(stack, decryption?.secretRef),
    ownsNamespace: (namespace) =>
      (tenant.namespaces?.includes(namespace) ?? true) &&
      (allow?.projects ?? []).every((each) => permitsNamespace(each, namespace)),
  };
}

/** A stack's `substitute` without the variables that come from a Secret or hold a decrypted value. */
export function withoutSecretVariables({
  substitute,
  parent,
}: StackConfig): StackConfig["substitute"] {
  if (substitute === undefined) return undefined;
  const vars = Object.entries(substitute.vars).filter(
    ([, value]) => !(parent?.secrets ?? []).some((each) => holdsSecret(value, each)),
  );
  const from = substitute.from.filter(({ kind }) => kind !== "Secret");
  return { ...substitute, vars: Object.fromEntries(vars), from };
}
