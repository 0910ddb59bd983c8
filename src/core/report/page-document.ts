import type { Action } from "../config/access/verbs.ts";
import type { SourceRef } from "../config/git/ref.ts";
import type { ForgeAddress } from "../config/values/forge-address.ts";
import type { Mode } from "../model/base/mode.ts";
import type { Masked } from "../model/masking/output-mask.ts";
import type { GraphDocument } from "../rollout/graph/document.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import type { FoundCommit } from "./commits/search.ts";
import type { FollowingStack } from "./commits/stack.ts";
import type { CommitTrace } from "./commits/trace.ts";
import type { FleetDocument } from "./fleet/fleet.ts";
import type { BranchReport } from "./fleet/status-file.ts";
import type { Inspection } from "./inspection.ts";

/**
 * The data of the web page: the status, plus details that only a running agent has. It is already
 * redacted.
 */
export interface PageDocument {
  /** The cluster's name in the config. */
  readonly cluster: string;
  readonly stacks: readonly PageStack[];
  readonly lookup?: PageLookup | undefined;
}

/** What one page has read from Git for one visitor. */
export interface PageLookup {
  readonly trace?: CommitTrace;
  /** The stacks on which the visitor may take the commit's next step: fetch an unknown one, or roll back a failed one. */
  readonly actionable?: readonly string[];
  readonly commits?: readonly FoundCommit[];
  readonly fleet?: { readonly document: FleetDocument; readonly errors: readonly string[] };
}

/** What a page needs of a stack beyond its status: the revision's manifests and graph, and also Git's log or the live objects. */
export type StackDetail = "revision" | "commits" | "objects";

export interface PageStack extends FollowingStack {
  readonly status: Masked<StackStatus>;
  /** Where RBAC grants rights on the stack. */
  readonly namespace: string;
  /** What the visitor may do with it. */
  readonly verbs?: readonly Action[] | undefined;
  /** The namespaces in which the visitor may read logs. An empty name stands for all. */
  readonly logNamespaces?: readonly string[] | undefined;
  /** Set with `apply.manual`. */
  readonly isManual?: boolean;
  /** Whether it has stored a rollback, which `resume` ends here even if it follows an ancestor's. */
  readonly hasStoredRollback?: boolean;
  /** Set if it has children that the visitor may not see. */
  readonly hasHiddenChildren?: boolean;
  readonly mode: Mode;
  readonly source: SourceRef & { readonly url: string; readonly path: string };
  /** The configured forge, for links. Without it, the forge is inferred from `source.url`. */
  readonly forge?: ForgeAddress | undefined;
  /** Whether the status is the stored one, because this process does not run the stack. */
  readonly isStandby?: boolean | undefined;
  /** On a standby, `edges`, `inspect`, `images` and `readRecent` are empty until this has resolved. */
  readonly load?: ((detail: StackDetail) => Promise<void>) | undefined;
  /** RFC 3339, when the last pass ended, or a standby read the status; empty before the first. */
  readonly lastPassAt: string;
  /** The stacks that roll out first, with those that it inherits. */
  readonly dependsOn?: readonly string[] | undefined;
  readonly edges: GraphDocument["edges"];
  /**
   * The stored rollout history, which `parseRollouts` reads. It stays text, so that only the stacks
   * that are shown need parsing.
   */
  readonly rollouts?: string | undefined;
  /** The images of the workloads in Git, by object id. */
  readonly images?: () => ReadonlyMap<string, readonly string[]>;
  /** Looks at one of the stack's objects now. Absent before the first pass. */
  readonly inspect?: ((id: string) => Inspection | undefined) | undefined;
  /**
   * With `reports.status`: what all clusters report to the repository, including other teams' stacks.
   * @throws {SourceError}
   */
  readonly readFleet?: () => Promise<readonly BranchReport[]>;
  /** Newest first; bounded. */
  readonly passes: readonly PassRecord[];
}

/** A pass that wrote or found something, with a count of the idle passes that followed it. */
export interface PassRecord {
  /** RFC 3339, when the pass began. */
  readonly at: string;
  readonly durationMs: number;
  /** The active commit; empty if there was none. */
  readonly revision: string;
  readonly inSync: boolean;
  /** The writes that succeeded, failed or conflicted; bounded. */
  readonly steps: readonly PassStepRecord[];
  readonly counts: {
    readonly applied: number;
    readonly reverted: number;
    readonly refused: number;
    readonly held: number;
  };
  /** The number of later passes that wrote nothing and found nothing new. */
  readonly quietPasses: number;
}

export interface PassStepRecord {
  readonly id: string;
  /**
   * The outcome. `answered`: a revert request was acknowledged. `released`: paths were left to other
   * field managers. `noted`: only bookkeeping was written. `refused`: the API server rejected it.
   */
  readonly done:
    | "created"
    | "changed"
    | "reverted"
    | "answered"
    | "released"
    | "restarted"
    | "noted"
    | "deleted"
    | "conflicted"
    | "refused";
}
