import type { ToolName } from "../../catalogue/delivery/tool-names.ts";

/** The fields of an image or of a patch's target, as in a kustomization. */
export type KustomizeFields = Readonly<Record<string, string | undefined>>;

export type StringMap = Readonly<Record<string, string>>;

export interface Patch {
  readonly patch: string;
  readonly target?: KustomizeFields | undefined;
  readonly options?: Readonly<Record<string, boolean | undefined>> | undefined;
}

/** `stacks[].kustomize`. */
export interface KustomizeSettings {
  readonly namespace?: string | undefined;
  /** Relative to the stack's folder. */
  readonly components: readonly string[];
  readonly patches: readonly Patch[];
  readonly images: readonly KustomizeFields[];
  readonly ignoreMissingComponents?: boolean | undefined;
  readonly namePrefix?: string | undefined;
  readonly nameSuffix?: string | undefined;
  readonly labels?: readonly Labels[] | undefined;
  readonly commonAnnotations?: StringMap | undefined;
  readonly replicas?: readonly { readonly name: string; readonly count: number }[] | undefined;
}

interface Labels {
  readonly pairs: StringMap;
  readonly includeSelectors?: boolean | undefined;
  readonly includeTemplates?: boolean | undefined;
}

/** The `kustomize` settings to merge into a stack's kustomization. */
export interface StackOverlay {
  readonly settings: KustomizeSettings;
  readonly conventions?: ToolName | undefined;
  /** Set if the kustomization is generated and not in Git: the files and folders that it lists. */
  readonly resources?: readonly string[];
}
