import type { JsonObject } from "../../model/object/json.ts";
import type { HelmOptions } from "./helm-options.ts";

/** A chart in an HTTP repository or an OCI registry. */
export interface PublishedChart {
  readonly repository: string;
  readonly name: string;
  /** An exact version or a range. The inputs that a stack is applied with have an exact one. */
  readonly version: string;
}

/** `stacks[].helm`, with defaults filled in. */
export interface HelmSettings extends HelmOptions {
  readonly chart?: PublishedChart | undefined;
  readonly releaseName: string;
  /**
   * The stack was renamed. Its name may then differ from the installed Helm release's, so
   * `releaseName` must be configured.
   */
  readonly needsReleaseName?: boolean;
  /**
   * Relative to the chart's folder (with `chart`, the stack's), or to the repository's root with a
   * leading `/`. Later files win.
   */
  readonly valuesFiles: readonly string[];
  /** Inline values, which override the files. */
  readonly values: JsonObject;
  /** Leaves out the `crds/` folders of the chart and its dependencies. */
  readonly skipCrds?: boolean | undefined;
}

/** `stacks[].decryption`. Without a key file, sops finds its keys through the environment. */
export interface DecryptionSettings {
  readonly ageKeyFile?: string | undefined;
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
  readonly caFile?: string | undefined;
}

/** Where charts and kustomize bases may come from. */
export interface RemoteSettings {
  readonly allowHosts: readonly RemoteHost[];
  readonly credentials: readonly HostCredentials[];
}
