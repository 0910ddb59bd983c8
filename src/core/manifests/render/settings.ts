import type { JsonObject } from "../../model/object/json.ts";
import type { HelmOptions } from "./helm-options.ts";
import type { ResolvedInput } from "./unpinned.ts";

export interface SecretRef {
  readonly name: string;
  readonly namespace: string;
  /** The service account to read the Secret as. Without one, the agent uses its own identity. */
  readonly account?: { readonly namespace: string; readonly name: string } | undefined;
}

/** The Secrets with a server's credentials and certificates. */
export interface SecretRefs {
  readonly secretRef?: SecretRef | undefined;
  readonly certSecretRef?: SecretRef | undefined;
}

/** Who must have signed a chart or an artifact with cosign: one of the keys, or one of the identities. */
export interface TrustedSigners {
  readonly keysFile?: string | undefined;
  /** It holds keys, or with `identities` their trusted root. */
  readonly secretRef?: SecretRef | undefined;
  /** Regular expressions in Go's syntax. */
  readonly identities?:
    | readonly { readonly issuer: string; readonly subject: string }[]
    | undefined;
}

/** A chart in an HTTP repository, an OCI registry or another Git repository. */
export interface PublishedChart extends SecretRefs {
  readonly repository: string;
  readonly name: string;
  /**
   * An exact version, a range, a registry's tag, `tag@digest` or a Git revision. It is resolved to
   * an exact version, a digest or a commit before the stack is applied.
   */
  readonly version: string;
  /** Whether a version's tag is resolved to its digest on every check, as other tags are. */
  readonly followTag?: boolean | undefined;
  /** The registry speaks plain HTTP. */
  readonly insecure?: boolean | undefined;
  readonly verify?: TrustedSigners | undefined;
}

/** `stacks[].helm`, with defaults filled in. */
export interface HelmSettings extends HelmOptions {
  readonly chart?: PublishedChart | undefined;
  /**
   * Only in the inputs of a render: what its unpinned dependencies and remote bases resolved to, sorted by
   * key. They are chosen and stored like the version of `chart`.
   */
  readonly unpinned?: readonly ResolvedInput[] | undefined;
  readonly releaseName: string;
  /** What replaces the build metadata (`+…`) of the chart's version, as in Flux. */
  readonly versionSuffix?: "digest" | "commit" | undefined;
  /** Where Helm keeps its records of the release, if not in the stack's namespace. */
  readonly storageNamespace?: string | undefined;
  /**
   * The stack was renamed and configures no `releaseName`. Rendering fails, because the default
   * name may differ from the installed release's.
   */
  readonly needsReleaseName?: boolean;
  /**
   * Relative to the chart's folder, or to the stack's folder if `chart` is set. A path with a
   * leading `/` is relative to the repository's root. Later files win.
   */
  readonly valuesFiles: readonly string[];
  /**
   * The entries of `valuesFiles` and `fileParameters` that helm-secrets would read. They change no output,
   * so they are not stored with the inputs of a render.
   */
  readonly secretFiles?: readonly string[] | undefined;
  /** Whether a reference to a secret store in other values is meant as text. */
  readonly allowStoreReferences?: boolean | undefined;
  /** Inline values, which override the files. */
  readonly values: JsonObject;
  /** Absent in the inputs of a render, where the referenced values are already merged into `values`. */
  readonly valuesFrom?: readonly ValuesReference[] | undefined;
  /** Leaves out the `crds/` folders of the chart and its dependencies. */
  readonly skipCrds?: boolean | undefined;
}

/** An entry of `helm.valuesFrom`. */
export interface ValuesReference {
  readonly kind: "ConfigMap" | "Secret";
  readonly name: string;
  readonly namespace?: string | undefined;
  readonly valuesKey?: string | undefined;
  readonly targetPath?: string | undefined;
  readonly optional?: boolean | undefined;
  readonly literal?: boolean | undefined;
}

/** `stacks[].decryption`. */
export interface DecryptionSettings {
  readonly ageKeyFile?: string | undefined;
  readonly secretRef?: SecretRef | undefined;
  /** Set for a child whose Secret adds to its parent's `decryption: {}`. */
  readonly inheritsAgentKeys?: true;
  readonly ignoreMac?: boolean | undefined;
  readonly shareWithTenants?: boolean | undefined;
}

/** Whether sops may use the keys and the cloud identity in the agent's environment. */
export function usesAgentKeys(settings: DecryptionSettings): boolean {
  const { ageKeyFile, secretRef, inheritsAgentKeys } = settings;
  return inheritsAgentKeys === true || (ageKeyFile ?? secretRef) === undefined;
}

/** A tenant's inherited keys decrypt only the manifests of its own namespaces. */
export interface TenantKeyLimit {
  /** Whether `decryption.secretRef` is the tenant's own. All other keys are inherited. */
  readonly ownsSecret: boolean;
  readonly ownsNamespace: (namespace: string) => boolean;
}

export interface RemoteHost {
  /** Lower case; an IPv6 address has no brackets. In `allowHosts`, it may start with `*`. */
  readonly host: string;
  /** `undefined` matches any port. */
  readonly port: number | undefined;
}

export interface HostCredentials {
  readonly host: RemoteHost;
  readonly username?: string | undefined;
  readonly tokenFile?: string | undefined;
  readonly tokenEnv?: string | undefined;
  /** The end of the name of a program `docker-credential-<helper>`. */
  readonly helper?: string | undefined;
  readonly caFile?: string | undefined;
}

/** Where charts and kustomize bases may come from. */
export interface RemoteSettings {
  readonly allowHosts: readonly RemoteHost[];
  readonly credentials: readonly HostCredentials[];
  readonly trustedRootFile?: string | undefined;
  readonly allowUnpinned?: boolean | undefined;
}

/** Marks an entry of `valuesFiles` or `fileParameters` whose file may be missing. */
export const OPTIONAL_PREFIX = "optional:";

export function withoutOptionalPrefix(reference: string): string {
  return reference.slice(reference.startsWith(OPTIONAL_PREFIX) ? OPTIONAL_PREFIX.length : 0);
}
