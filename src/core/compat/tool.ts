import type { AgentFacts } from "../catalogue/delivery/agents.ts";
import type { ToolName } from "../catalogue/delivery/tool-names.ts";
import type {
  PullRequestOrigin,
  SourceOrder,
  StackConfig,
  ToolSyncOptions,
} from "../config/agent-config.ts";
import type { ChartSecrets } from "../config/surroundings/credentials.ts";
import type { Surroundings } from "../config/surroundings/model.ts";
import type { ParsedManifest, Warning } from "../manifests/manifest.ts";
import type { Labelled } from "../manifests/stack-labels.ts";
import type { Memos } from "../model/base/memoize.ts";
import type { Problem } from "../model/base/problem.ts";
import { type JsonObject, textAt } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import type { FieldFinding, FieldTable } from "./fields.ts";

/** A kind whose objects become child stacks. */
export interface DeclaringKind extends Pick<ObjectId, "group" | "kind"> {
  /** Whether its API group has no other kind, so that any other kind in the group is a typo. */
  readonly isOnlyKindOfGroup: boolean;
  /** Set if its conversion reads only its parent and the objects that it looks for, and not its siblings. */
  readonly isSelfContained?: true;
}

/** Another GitOps tool, whose objects Lockstep reads as declarations of child stacks. */
export interface Tool extends AgentFacts {
  readonly name: ToolName;
  /** The field rules for each kind that Lockstep reads, by `Kind.group`. */
  readonly fieldTables: ReadonlyMap<string, FieldTable>;
  readonly declaringKinds: readonly DeclaringKind[];
  /** Whether an object is part of the tool's own installation, and so is never applied. */
  readonly isInstallation: (manifest: ParsedManifest) => boolean;
  /**
   * The names of the stacks that an object declares. Empty for an object that is only referred to, such
   * as a source.
   */
  readonly stackNamesOf: (object: ToolObject) => readonly string[];
  /**
   * The ids of objects that the tool would generate from `object`, such as the ExternalArtifacts
   * of an ArtifactGenerator. A reference to one of them resolves to `object`.
   */
  readonly generatedIdsOf?: (object: ToolObject) => readonly ObjectId[];
  /** Converts an object to the keys of the stack `name`, which is one of `stackNamesOf(object)`. */
  readonly map: (object: ToolObject, name: string, context: MappingContext) => Mapping;
}

/** A Flux or Argo CD object among a stack's rendered manifests. */
export interface ToolObject extends Labelled {
  readonly tool: ToolName;
  /** The namespace defaults to the stack's. */
  readonly id: ObjectId;
  readonly body: JsonObject;
  readonly file: string;
  /** The location for errors. */
  readonly where: string;
  /** Set if `file` is a kustomization or template, so that the object's text is elsewhere. */
  readonly isBuilt?: true;
  /** With `isBuilt`: the file that contains the object's YAML, if it was found. */
  readonly definitionFile?: string | undefined;
  /** Set if the names of its stacks begin with its namespace. */
  readonly isQualified?: true;
  /** Set if an ApplicationSet has generated it for a pull request. */
  readonly environment?: PullRequestOrigin;
  /** The fields that are set, and that Lockstep does not honour. */
  readonly findings: readonly FieldFinding[];
  /** The secrets that occur in its Helm values, variables and patches. */
  readonly secrets?: readonly string[];
  /**
   * Set if a field that becomes a visible stack setting contains a secret or an unresolved variable.
   * `spec` must then not be shown.
   */
  readonly problems?: readonly Problem[];
}

export interface MappingContext {
  /** The stack that declares the object. */
  readonly parent: StackConfig;
  /** The Flux and Argo CD objects in the parent's manifests. */
  readonly siblings: readonly ToolObject[];
  readonly argo: Surroundings;
  /** Caches results that several objects need, such as the siblings' sync waves. */
  readonly memos: Memos;
  /**
   * Finds an object in the parent, its ancestors or a stack that it trusts (`ToolObjectIndex`). The
   * result's findings are reported for the object being converted. A namespace of `*` matches any.
   */
  readonly find: (id: ObjectId) => ToolObject | undefined;
  /** Like `find`, but does not report the object's findings. */
  readonly peek: (id: ObjectId) => ToolObject | undefined;
  /**
   * Converts a Git repository and ref to a child's `source` keys. An empty result means the
   * parent's repository and ref. An argument without `url` means the top-level stack's repository.
   */
  readonly toSourceSettings: (source: JsonObject) => JsonObject;
}

export type Mapping = MappedStack | LeftOut | InvalidMapping;

interface MappedStack {
  readonly type: "stack";
  /** The keys of a stack, as in a Stack document. */
  readonly spec: JsonObject;
  /** Whether the tool deletes the application's objects when this object is deleted. */
  readonly prunesOnRemoval: boolean;
  /** Why `prunesOnRemoval` is false, as a phrase that follows the object's name: "has spec.suspend". */
  readonly keptBecause?: string;
  /** The setting that suspends the object. */
  readonly suspendedBy?: string | undefined;
  readonly sourceOrder?: SourceOrder | undefined;
  readonly chartSecrets?: ChartSecrets | undefined;
  readonly isOnHub?: boolean;
  readonly skipsHealth?: boolean;
  readonly syncOptions?: ToolSyncOptions;
  readonly warnings?: readonly Warning[];
}

export function removalPolicyOf(
  keptBecause: string | undefined,
): Pick<MappedStack, "prunesOnRemoval" | "keptBecause"> {
  return keptBecause === undefined
    ? { prunesOnRemoval: true }
    : { prunesOnRemoval: false, keptBecause };
}

/** Why a Kustomization or Application does not prune, as a phrase that follows its name. */
export const NO_PRUNE_REASONS = {
  flux: "does not set spec.prune: true",
  argocd: "does not set syncPolicy.automated.prune, or has a Prune sync option",
} as const;

/** An object that is not meant to run here, such as one for another cluster. */
interface LeftOut {
  readonly type: "left-out";
  /** Continues the sentence "it is left out, because". */
  readonly reason: string;
}

interface InvalidMapping {
  readonly type: "invalid";
  readonly problems: readonly Problem[];
}

/** The namespace that an object deploys to, even if it cannot be converted. */
export function targetNamespaceOf({ id, body }: ToolObject): string | undefined {
  return (
    textAt(body, "spec", "targetNamespace") ??
    textAt(body, "spec", "destination", "namespace") ??
    (id.kind === "HelmRelease" ? id.namespace : undefined)
  );
}

/** Names an object in a message: `HelmRelease shop/web`. */
export function describeToolObject({ kind, namespace, name }: ObjectId): string {
  return `${kind} ${namespace}/${name}`;
}
