// The format of a recording: the folder that a soak run writes, and that the checks in `judge/`
// read. All times are epoch milliseconds.

export const RECORDING_FILES = {
  /** The API server's audit log across its restarts: every write, at the level `RequestResponse`. */
  audit: "audit.log",
  /** A bare mirror with all branches. */
  repository: "repo.git",
  /** The age identity that decrypts the repository's SOPS files. */
  ageKey: "age.key",
  /** The forge's pull requests, comments and commit statuses, in any shape. */
  forge: "forge.json",
  /** One `JournalEntry` per line. */
  journal: "journal.jsonl",
  /** One `ClaimSample` per line. */
  claims: "claims.jsonl",
  /** One `ResourceSample` per line. */
  resources: "resources.jsonl",
  /** A folder of text files: logs, status documents, metrics and notifications. */
  output: "output",
} as const;

/** In every chart, the Secret of this name holds the generated values. No other object is random. */
export const GENERATED_SECRET = "generated";

/**
 * One process of a replica. `life` counts the replica's starts. Its tokens are bound to pods that are named
 * `<replica>-<life>-<serial>`, which identifies its requests in the audit log.
 */
export interface ReplicaProcess {
  readonly replica: string;
  readonly life: number;
}

/** The first entry of the journal. */
export interface RunEntry {
  readonly type: "run";
  readonly atMs: number;
  readonly seed: number;
  /**
   * The name of the parent, the only stack in the agent's configuration. It has no objects of its
   * own.
   */
  readonly parent: string;
  /** The synced branch. Its history is linear and is never rewritten. */
  readonly branch: string;
  /**
   * The parent's folder. Its file `<namespace>.yaml` declares the child that renders `apps/<namespace>`: a
   * chart, a kustomization or plain files.
   */
  readonly path: string;
  readonly agentNamespace: string;
  /** The replicas' user name in the audit log. */
  readonly agentUser: string;
  /** The interval of the stack's `schedule`. */
  readonly fetchIntervalMs: number;
  /** Whether each round has rollbacks. A short run has none. */
  readonly hasRollbacks?: boolean;
}

export type FaultKind =
  | "kill"
  | "pause"
  | "api-restart"
  | "compaction"
  | "git-outage"
  | "forge-outage"
  | "withdrawn-charts"
  | "late-crash"
  | "token-expiry"
  | "full-disk";

export interface FaultEntry {
  readonly type: "fault";
  readonly kind: FaultKind;
  /** Absent if the fault hits all replicas. */
  readonly replica?: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** From `atMs` on, a child must go back from a release that had rolled out, until a commit changes it. */
export interface RollbackEntry {
  readonly type: "rollback";
  readonly cause: "request" | "late-crash";
  readonly namespace: string;
  /** The commit of the release. The child was in sync at the commit before it. */
  readonly release: string;
  readonly atMs: number;
}

/**
 * The end of a long run. From `startMs` on, nothing changes in Git, and the replicas rest twice: first with a standby
 * that has just started, and then with a former leader.
 */
export interface HandoverEntry {
  readonly type: "handover";
  readonly startMs: number;
  readonly freshRestEndMs: number;
  readonly formerRestEndMs: number;
  /** What the pod of `lockstep install` requests. */
  readonly requestBytes: number;
}

export type JournalEntry =
  | RunEntry
  | FaultEntry
  | RollbackEntry
  | HandoverEntry
  /** The branch moved to `commit` at some time between `startMs` and `endMs`. */
  | {
      readonly type: "push";
      readonly commit: string;
      readonly startMs: number;
      readonly endMs: number;
    }
  | ({ readonly type: "start"; readonly atMs: number } & ReplicaProcess)
  /** A value that no output may contain. The judge adds the content of each Secret in the audit log. */
  | { readonly type: "secret"; readonly name: string; readonly value: string }
  /** The last entry, written while the replicas still run. */
  | { readonly type: "end"; readonly atMs: number };

/** One response of a replica's `/status.json`. */
export interface ClaimSample extends ReplicaProcess {
  readonly startMs: number;
  readonly endMs: number;
  /** The `revision` of each stack that has `inSync: true`, by name. */
  readonly inSync: Readonly<Record<string, string>>;
}

export interface ResourceSample extends ReplicaProcess {
  readonly atMs: number;
  readonly rssBytes: number;
  /** Objects and buffers that survived the last full collection. */
  readonly liveHeapBytes: number;
  readonly openFiles: number;
  readonly sockets: number;
  readonly childProcesses: number;
  readonly workBytes: number;
}
