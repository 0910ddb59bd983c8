import type { SecretRef, SecretRefs, TrustedSigners } from "../manifests/render/settings.ts";
import type { StackConfig } from "./agent-config.ts";
import { endpointOfCheck } from "./analysis.ts";
import { findRepositorySecret } from "./surroundings/credentials.ts";
import type { ArgoObject } from "./surroundings/objects.ts";

/** A stack's reference to a Secret with credentials, certificates or decryption keys. */
export interface SecretUse {
  /** The configuration key, for messages. */
  readonly key: string;
  readonly ref: SecretRef;
  /** The URL of the repository or registry that the Secret is for. Absent for decryption keys. */
  readonly url?: string;
}

/** The Secrets of a repository or a registry, with the one that holds the trusted signers. */
type ServerRefs = SecretRefs & { readonly verify?: TrustedSigners | undefined };

export function listSecretUses(stack: StackConfig): readonly SecretUse[] {
  const { source, helm, decryption, parent } = stack;
  const keysSecret = decryption?.secretRef;
  return [
    ...secretUsesOf("source", source.url, source),
    ...(source.artifact
      ? registryUsesOf("source.artifact", source.artifact.url, source.artifact)
      : []),
    ...(helm.chart ? registryUsesOf("helm.chart", helm.chart.repository, helm.chart) : []),
    ...(keysSecret ? [{ key: "decryption.secretRef", ref: keysSecret }] : []),
    ...(parent?.tool?.chartSecrets?.secrets ?? []).map(toDependencyUse),
    ...checkUsesOf(stack),
  ];
}

/** The Secrets of the checks that the stack's own settings name, for itself or for its children. */
function checkUsesOf({
  gates,
  children,
  parent,
  serviceAccount,
}: StackConfig): readonly SecretUse[] {
  const own = (gates.analysis ?? []).filter(({ givenBy }) => givenBy === undefined);
  const given = parent ? [] : (children?.gates ?? []).flatMap(({ analysis = [] }) => analysis);
  return [...own, ...given]
    .map(endpointOfCheck)
    .flatMap(({ url, secretRef }) =>
      secretRef
        ? { key: "gates.analysis", ref: { ...secretRef, account: serviceAccount }, url }
        : [],
    );
}

/** Argo CD's Secret for the repository of a chart's dependency, if it has one. */
export function findDependencySecret(
  { parent }: StackConfig,
  repository: string,
): Required<SecretUse> | undefined {
  const { secrets = [], project = "" } = parent?.tool?.chartSecrets ?? {};
  const secret = findRepositorySecret(secrets, repository, project);
  return secret && toDependencyUse(secret);
}

function toDependencyUse({ id: { name, namespace }, data }: ArgoObject): Required<SecretUse> {
  return { key: "helm.chart.secretRef", ref: { name, namespace }, url: data["url"] ?? "" };
}

function registryUsesOf(section: string, url: string, refs: ServerRefs): readonly SecretUse[] {
  return [
    ...secretUsesOf(section, url, refs),
    ...secretUsesOf(`${section}.verify`, url, refs.verify ?? {}),
  ];
}

export function describeSecretUse({ key, ref }: SecretUse): string {
  return `the Secret ${ref.namespace}/${ref.name} (${key})`;
}

export function secretUsesOf(section: string, url: string, refs: SecretRefs): readonly SecretUse[] {
  return (["secretRef", "certSecretRef"] as const).flatMap((key) => {
    const ref = refs[key];
    return ref === undefined ? [] : [{ key: `${section}.${key}`, ref, url }];
  });
}

/**
 * Sets the service account with which the stack's Secrets are read: the parent's for a child, and
 * the stack's own for a top-level stack. Call it before inherited settings are merged in, or it
 * would also overwrite the accounts of inherited Secret references.
 */
export function withSecretAccount(stack: StackConfig, account: SecretRef["account"]): StackConfig {
  if (listSecretUses(stack).length === 0) return stack;
  const { source, helm, decryption } = stack;
  const { artifact } = source;
  return {
    ...stack,
    source: {
      ...withAccount(source, account),
      ...(artifact && { artifact: withAccount(artifact, account) }),
    },
    helm: { ...helm, ...(helm.chart && { chart: withAccount(helm.chart, account) }) },
    ...(decryption && { decryption: withAccount(decryption, account) }),
  };
}

export function withAccount<Section extends ServerRefs>(
  section: Section,
  account: SecretRef["account"],
): Section {
  const { secretRef, certSecretRef, verify } = section;
  return {
    ...section,
    ...(secretRef && { secretRef: { ...secretRef, account } }),
    ...(certSecretRef && { certSecretRef: { ...certSecretRef, account } }),
    ...(verify && { verify: withAccount(verify, account) }),
  };
}
