/** The fields of an image or of a patch's target, as in a kustomization. */
export type KustomizeFields = Readonly<Record<string, string | undefined>>;

/** `stacks[].kustomize`. */
export interface KustomizeSettings {
  readonly namespace?: string | undefined;
  /** Relative to the stack's folder. */
  readonly components: readonly string[];
  readonly patches: readonly {
    readonly patch: string;
    readonly target?: KustomizeFields | undefined;
  }[];
  readonly images: readonly KustomizeFields[];
}

export interface StackOverlay {
  readonly settings: KustomizeSettings;
  /** Set if the kustomization is generated and not in Git: the files and folders that it lists. */
  readonly resources?: readonly string[];
}
