import type { JsonObject } from "../core/model/object/json.ts";

/** What the demo needs beyond the normal command context. */
export interface DemoEnvironment {
  /** A temporary folder, which is removed when the process ends. */
  readonly folder: string;
  /** Creates the example repository from the manifests that ship with Lockstep. */
  readonly createRepository: (location: {
    readonly repository: string;
    readonly branch: string;
  }) => Promise<unknown>;
  /** Edits files of a repository and commits them. */
  readonly commitEdit: (edit: WorkTreeEdit) => Promise<CommittedEdit>;
  /** Writes to the cluster as another field manager. @throws {ClusterError} */
  readonly patchAs: (write: ForeignPatch) => Promise<void>;
}

/** A change to a live object by another field manager. */
export interface ForeignPatch {
  readonly kubeconfig: string;
  /** The field manager to record in `managedFields`. */
  readonly manager: string;
  readonly target: {
    readonly group: string;
    readonly version: string;
    readonly plural: string;
    readonly namespace: string;
    readonly name: string;
  };
  /** A strategic merge patch, as `kubectl edit` sends it. */
  readonly patch: JsonObject;
}

/** An edit of a work tree, followed by `git commit -a`. */
export interface WorkTreeEdit {
  /** A repository with a work tree and a configured author. */
  readonly repository: string;
  readonly message: string;
  /** Returns a file's new text. An unchanged text leaves the file alone. */
  readonly edit: (path: string, text: string) => string;
}

export interface CommittedEdit {
  readonly commit: string;
  /** Sorted by path. */
  readonly changes: readonly CommittedFileEdit[];
}

/** A file before and after a commit. */
export interface CommittedFileEdit {
  readonly path: string;
  readonly before: string;
  readonly after: string;
}
