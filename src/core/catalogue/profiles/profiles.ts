import type { TagRules } from "../../model/versions/tags.ts";
import { CONVENTIONS, type ToolName } from "../delivery/tool-names.ts";

/**
 * The rules in which Lockstep, Flux and Argo CD differ. A child that stands for a tool's object
 * follows that tool's row. Code tests a column, never the name of a row.
 */
export interface Profile {
  readonly name: "Lockstep" | "Kustomization" | "HelmRelease" | "Application";
  /**
   * How plain files are read. `kubectl` takes `off` and `yes` as booleans. `kustomize` keeps them as
   * strings, and takes unquoted dates as timestamps.
   */
  readonly yaml: "kubectl" | "kustomize";
  /** The same for Flux's own objects, if they declare children. Flux would have read those files. */
  readonly fluxObjectYaml: "kubectl" | "kustomize";
  /** Whose hook annotations count. If an object has both, Argo CD's win. */
  readonly hooks: readonly ("helm" | "argo")[];
  /** Whether Helm's install and upgrade hooks run only for that operation, or on every sync. */
  readonly helmHooksRun: "by-operation" | "every-sync";
  /**
   * `lenient`: case does not matter, and an unknown hook is an error. `exact`: a name in another
   * case is unknown, and an object that has only unknown hooks is skipped.
   */
  readonly hookNames: "lenient" | "exact";
  /** The annotations that give an ordinary object its wave. The first one that it has counts. */
  readonly waveKeys: readonly string[];
  /** What happens if a revision defines an object more than once. */
  readonly repeatedObjects: "error" | "last-wins";
  /** The mark that lets an object be recreated, besides `lockstep.dev/recreate: allowed`. */
  readonly forceMark: "force-key" | "sync-option" | undefined;
  /** Whether `argocd.argoproj.io/ignore-healthcheck` and the sync option `SkipHealthCheck=true` count. */
  readonly readsIgnoreHealthMark: boolean;
  /** Whether `argocd.argoproj.io/ignore-differences` names fields of an object to ignore. */
  readonly readsIgnoreFieldsMark: boolean;
  /**
   * `as-flux` adds the effects of Flux's substitution in YAML text: spaces around a result and a
   * comment in it are dropped. It also keeps `$$` in a default, and ignores a malformed pattern.
   */
  readonly substitution: "by-field" | "as-flux";
  /** Whether `${NAME:=default}` and `$$` are expanded even if no variable is defined. */
  readonly substitutesWithoutVariables: boolean;
  /** Whether drifted objects are applied after the pre-hooks even without self-healing, as a sync or upgrade does. */
  readonly appliesAllAfterHooks: boolean;
  /** Whether the existing CRDs of a chart's `crds/` stay as they are, unless `helm.crds` says otherwise. */
  readonly keepsExistingCrds: boolean;
  /** Whether a new Helm record keeps the apply method of the previous one, which the tool uses for its next upgrade. */
  readonly keepsApplyMethod: boolean;
  /** Whether a dependency's copy in `charts/` is rendered even if Chart.yaml asks for another version. */
  readonly usesStaleChartCopies: boolean;
  /** A label that the Namespace of `createNamespace` gets, with its name as the value. */
  readonly namespaceNameLabel?: string;
  /** What a Git source without a ref follows: a branch, or `HEAD`, the server's default branch. */
  readonly defaultRef: "main" | "master" | "HEAD";
  /**
   * How a range chooses among Git and OCI tags. Source: version/version.go and git/gogit/clone.go in
   * github.com/fluxcd/pkg, and util/versions in github.com/argoproj/argo-cd.
   */
  readonly tags: TagRules;
  /**
   * Whether a chart's range follows `tags`, or Helm's choice. Helm skips a registry's tags that start
   * with `v`, so those then count only if no other matches.
   */
  readonly chartRanges: "helm" | "tags";
  /** Set if the stack is a Helm release, with Helm's records and marks. */
  readonly isRelease?: true;
  /** Set if values files count as part of the chart, so that adoption does not edit them. */
  readonly hasValuesFilesInChart?: true;
  /** Set if the object itself names its repository and its namespace. */
  readonly namesLocation?: true;
  /** Set if a project, which any relative may declare, must admit the stack. */
  readonly hasProject?: true;
  /** Set if logins and certificates are in the tool's namespace, where one may serve a whole server. */
  readonly hasSharedLogins?: true;
  /** Set if the stack runs Helm's tests. It comes from the stack's settings, so no row has it. */
  readonly tests?: HelmTests | undefined;
  /** `helm.disableHooks`, which no row has either. */
  readonly disabledHooks?: DisabledHooks | undefined;
  /** Set by `children.allowUnsetVariables`, so no row has it either. */
  readonly allowsUnsetVariables?: true;
}

export type DisabledHooks = readonly ("install" | "upgrade" | "delete")[];

/** `helm.testOptions`. */
export interface HelmTests {
  readonly timeoutMs: number;
  /** If there are any, no other test runs. */
  readonly include: readonly string[];
  readonly exclude: readonly string[];
  readonly ignoreFailures: readonly ("install" | "upgrade")[];
}

const SYNC_WAVE = "argocd.argoproj.io/sync-wave";
export const HOOK_WEIGHT = "helm.sh/hook-weight";

export const PROFILES = {
  Lockstep: {
    name: "Lockstep",
    yaml: "kubectl",
    fluxObjectYaml: "kustomize",
    hooks: ["argo", "helm"],
    helmHooksRun: "by-operation",
    hookNames: "lenient",
    waveKeys: [SYNC_WAVE],
    repeatedObjects: "error",
    forceMark: undefined,
    readsIgnoreHealthMark: true,
    readsIgnoreFieldsMark: true,
    substitution: "by-field",
    substitutesWithoutVariables: true,
    appliesAllAfterHooks: false,
    keepsExistingCrds: false,
    keepsApplyMethod: false,
    usesStaleChartCopies: false,
    defaultRef: "main",
    tags: { versions: "strict", ties: "highest-build-metadata" },
    chartRanges: "helm",
  },
  // Source: internal/controller in github.com/fluxcd/kustomize-controller.
  Kustomization: {
    name: "Kustomization",
    yaml: "kustomize",
    fluxObjectYaml: "kustomize",
    hooks: [],
    helmHooksRun: "by-operation",
    hookNames: "lenient",
    waveKeys: [],
    repeatedObjects: "error",
    forceMark: "force-key",
    readsIgnoreHealthMark: false,
    readsIgnoreFieldsMark: false,
    substitution: "as-flux",
    substitutesWithoutVariables: false,
    appliesAllAfterHooks: false,
    keepsExistingCrds: false,
    keepsApplyMethod: false,
    usesStaleChartCopies: false,
    hasValuesFilesInChart: true,
    defaultRef: "master",
    tags: { versions: "three-numbers", ties: "newest" },
    chartRanges: "tags",
  },
  // Source: internal/action in github.com/fluxcd/helm-controller, and pkg/release in github.com/helm/helm.
  HelmRelease: {
    name: "HelmRelease",
    yaml: "kubectl",
    fluxObjectYaml: "kubectl",
    hooks: ["helm"],
    helmHooksRun: "by-operation",
    hookNames: "lenient",
    waveKeys: [],
    repeatedObjects: "error",
    forceMark: undefined,
    readsIgnoreHealthMark: false,
    readsIgnoreFieldsMark: false,
    substitution: "as-flux",
    substitutesWithoutVariables: false,
    appliesAllAfterHooks: true,
    keepsExistingCrds: true,
    keepsApplyMethod: true,
    usesStaleChartCopies: true,
    isRelease: true,
    hasValuesFilesInChart: true,
    namespaceNameLabel: "name",
    defaultRef: "master",
    tags: { versions: "three-numbers", ties: "newest" },
    chartRanges: "tags",
  },
  // Source: controller/state.go and gitops-engine/pkg/sync in github.com/argoproj/argo-cd.
  Application: {
    name: "Application",
    yaml: "kubectl",
    fluxObjectYaml: "kubectl",
    hooks: ["argo", "helm"],
    helmHooksRun: "every-sync",
    hookNames: "exact",
    waveKeys: [SYNC_WAVE, HOOK_WEIGHT],
    repeatedObjects: "last-wins",
    forceMark: "sync-option",
    readsIgnoreHealthMark: true,
    readsIgnoreFieldsMark: true,
    substitution: "by-field",
    substitutesWithoutVariables: true,
    appliesAllAfterHooks: true,
    keepsExistingCrds: false,
    keepsApplyMethod: false,
    usesStaleChartCopies: true,
    namesLocation: true,
    hasProject: true,
    hasSharedLogins: true,
    defaultRef: "HEAD",
    tags: { versions: "any", ties: "first-name" },
    chartRanges: "tags",
  },
} as const satisfies Record<Profile["name"], Profile>;

const PROFILES_BY_KIND: ReadonlyMap<string, Profile> = new Map<string, Profile>([
  ["Kustomization", PROFILES.Kustomization],
  ["HelmRelease", PROFILES.HelmRelease],
  ["ResourceSet", { ...PROFILES.Kustomization, yaml: "kubectl", fluxObjectYaml: "kubectl" }],
  ["Application", PROFILES.Application],
  ["ApplicationSet", PROFILES.Application],
]);

/** The profile of the object by which each tool applies a folder. */
export const PROFILE_BY_TOOL: Readonly<Record<ToolName, Profile>> = {
  flux: PROFILES.Kustomization,
  argocd: PROFILES.Application,
};

/** The profiles that the children of a stack with this `children.from` may have. */
export function childProfilesOf(from: readonly string[] = []): readonly Profile[] {
  return CONVENTIONS.flatMap((tool) => (from.includes(tool) ? PROFILE_BY_TOOL[tool] : []));
}

/** The part of a stack's configuration that selects its profile. */
interface ProfiledStack {
  readonly children?: { readonly allowUnsetVariables?: boolean | undefined } | undefined;
  readonly parent?: { readonly tool?: { readonly id: { readonly kind: string } } } | undefined;
  readonly helmTests?: HelmTests | undefined;
  readonly disabledHooks?: DisabledHooks | undefined;
}

export function profileOf({ children, parent, helmTests, disabledHooks }: ProfiledStack): Profile {
  const base: Profile = PROFILES_BY_KIND.get(parent?.tool?.id.kind ?? "") ?? PROFILES.Lockstep;
  const row: Profile =
    children?.allowUnsetVariables === true ? { ...base, allowsUnsetVariables: true } : base;
  if ((helmTests ?? disabledHooks) === undefined) return row;
  return { ...row, tests: helmTests, ...(disabledHooks && { disabledHooks }) };
}
