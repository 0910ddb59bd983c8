import type { Profile } from "../catalogue/profiles/profiles.ts";
import type { FindingCode, Problem } from "../model/base/problem.ts";
import type { JsonObject, PathSegment } from "../model/object/json.ts";
import type { ObjectId } from "../model/object/object-id.ts";
import { type Hook, isSideHook } from "./hook-annotations.ts";
import type { GeneratedField } from "./inputs/generated/generated-fields.ts";

/** A file to parse, from the repository or a renderer. */
export interface SourceFile {
  /** Path from the repository's root, `/` between folders. */
  readonly path: string;
  readonly text: string;
  /**
   * The text is renderer output, so its line numbers are not those of `path` and it cannot be
   * edited in Git.
   */
  readonly isBuilt?: boolean;
  /**
   * If true, a repeated key with a different value is a warning instead of an error, and the last
   * value wins.
   */
  readonly allowsRepeatedKeys?: boolean;
  /** Whose rules the file is read by. By default, Lockstep's. */
  readonly profile?: Profile | undefined;
  /** Whether Flux's objects in the file declare child stacks. */
  readonly declaresFluxChildren?: boolean | undefined;
}

/** Where a manifest begins. Lines and columns start at 1. */
export interface ManifestLocation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  /**
   * The object's kind and name. Set for rendered output, whose line numbers the user cannot look
   * up.
   */
  readonly object?: string;
}

export function formatLocation({ file, line, column, object }: ManifestLocation): string {
  return object === undefined ? `${file}:${line}:${column}` : `${file} (${object})`;
}

/** Formats a location without the object's name, for messages that already name the object. */
export function fileAndLine({ file, line, object }: ManifestLocation): string {
  return object === undefined ? `${file}:${line}` : file;
}

/** What `helm.crds` does with the `crds/` folders of a chart. */
export type CrdPolicy = "create" | "replace" | "skip";

/** Extra facts about a manifest that depends on more than its commit, such as on variables. */
interface Rendering extends ChartOrigin {
  /** The fields that a chart generates differently in each render, such as random passwords. */
  readonly generated: readonly GeneratedField[];
  /** Whether it holds decrypted values or variables from Secrets. */
  readonly isSensitive: boolean;
  /** The fields that variables were substituted into. */
  readonly substituted?: readonly (readonly PathSegment[])[];
  /** The fields that a secret variable was substituted into. */
  readonly secretFields?: readonly SecretField[];
  /** The fields that got a placeholder, because there is no cluster to read the variable from. */
  readonly placeholderFields?: readonly (readonly PathSegment[])[];
  /** A sync refuses these unless their values are live already. */
  readonly unintendedChanges?: readonly UnintendedChange[];
  /** The secret values of the object's file or build. Set only if the object may hold one. */
  readonly decrypted?: DecryptedValues;
  /** Whether it is renderer output, and so does not appear as text in its file. */
  readonly isBuilt?: boolean;
}

/** The place of rendered output in a chart. */
export interface ChartOrigin {
  /** Whether it is part of the stack's Helm release. */
  readonly isInRelease?: boolean;
  /** Whether it comes from the `crds/` folder of a chart. */
  readonly isChartCrd?: boolean;
  /** With `isChartCrd`: the `helm.crds` policy for this install or upgrade, if one is set. */
  readonly crdPolicy?: CrdPolicy;
}

/** A field of a manifest that holds secret values. */
export interface SecretField {
  readonly path: readonly PathSegment[];
  readonly secrets: readonly string[];
  /** Set if the only match is a secret that also occurs unencrypted in Git, such as `postgres`. */
  readonly mayBeCoincidence?: true;
}

/** A field that variable substitution has probably changed by accident. */
export interface UnintendedChange {
  readonly cause:
    | "lost-dollar"
    | "shell-variable"
    | "unset"
    | "line-break"
    | "comment"
    | "changed-type";
  readonly path: readonly PathSegment[];
}

interface DecryptedValues {
  readonly secrets: readonly string[];
  /** The `secrets` that also occur unencrypted in the files. */
  readonly unencryptedSecrets: readonly string[];
}

/** One desired object and where it came from. */
export interface Manifest {
  readonly id: ObjectId;
  readonly apiVersion: string;
  /**
   * The object as written, without the fields that `stripManifest` removes. `metadata.namespace` is
   * filled in for namespaced kinds.
   */
  readonly body: JsonObject;
  readonly location: ManifestLocation;
  /**
   * Set for the Namespace that `createNamespace` adds without `namespaceMetadata`. It is only ever
   * created, and belongs to no stack.
   */
  readonly isImplicit?: true;
  readonly hook?: Hook;
  /**
   * The hooks that had the same id as this object and were merged into it. The list is empty if all
   * such hooks were renamed instead, and absent if there were none.
   */
  readonly twins?: readonly Hook[];
  /** Absent when the commit alone determines the manifest. */
  readonly rendering?: Rendering;
  /**
   * Identifies the content, if `rendering` is set. It is the same for every render, and reveals no
   * secret.
   */
  readonly digest?: string;
  /**
   * This manifest with the generated values that were last applied. Set only if one of them has to
   * change, which `digest` cannot show because it leaves them out.
   */
  readonly asApplied?: Manifest;
  /** Set with `asApplied` if a certificate is due for renewal. */
  readonly isRenewal?: boolean;
}

/** A likely mistake that does not stop the sync. */
export interface Warning {
  readonly where: string;
  readonly what: string;
  readonly code?: FindingCode;
  /** Warnings with the same topic are counted as repeats. Defaults to `what`. */
  readonly topic?: string;
  /** The objects whose changes it concerns. A preview of such a change shows it. */
  readonly objects?: readonly string[];
}

/** Input from which no object was read. */
export interface SkippedInput {
  /** Its path, with the line and column of the first error if it does not parse. */
  readonly where: string;
  /**
   * Why it could not be read, in which case it blocks pruning. `null` if it certainly defines no
   * object.
   */
  readonly fault: string | null;
}

/** Whether a kind is namespaced, or `undefined` if the kind is unknown. */
export type ScopeOf = (kind: {
  readonly group: string;
  readonly kind: string;
}) => "namespaced" | "cluster" | undefined;

/** One object of a file, before the rest of the revision is known. */
export interface ParsedManifest
  extends Pick<Manifest, "apiVersion" | "body" | "location" | "rendering" | "isImplicit"> {
  /** Set if the object is not substituted, because that fails. These are errors unless it is left out. */
  readonly variableProblems?: readonly Problem[];
  /** The namespace is as written, and empty if the manifest has none. */
  readonly id: ObjectId;
}

/** The parsed content of one file. */
interface FileContent {
  readonly manifests: readonly ParsedManifest[];
  readonly warnings: readonly Warning[];
  readonly skippedInputs: readonly SkippedInput[];
}

/** A file's content, or its validation errors. */
export type ParsedFile = ManifestResult<FileContent, ParsedManifest>;

export type ManifestResult<Value, Readable> =
  | { readonly ok: true; readonly value: Value }
  | {
      readonly ok: false;
      readonly problems: readonly Problem[];
      /**
       * The manifests that could still be read. They are used to find more errors, and never
       * applied.
       */
      readonly readableManifests: readonly Readable[];
    };

/** The manifests without those of `isSideHook`. It is the same array if there are none. */
export function withoutSideHooks(manifests: readonly Manifest[]): readonly Manifest[] {
  return manifests.some(({ hook }) => isSideHook(hook))
    ? manifests.filter(({ hook }) => !isSideHook(hook))
    : manifests;
}
