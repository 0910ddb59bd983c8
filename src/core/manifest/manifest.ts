import type { Problem } from "../base/problem.ts";
import type { GeneratedField } from "../inputs/generated/generated-fields.ts";
import type { JsonObject, Step } from "../object/json.ts";
import type { ObjectId } from "../object/object-id.ts";
import type { Hook } from "./hook-annotations.ts";

/** One file of a revision, as it is in the repository. */
export interface SourceFile {
  /** Path from the repository's root, `/` between folders. */
  readonly path: string;
  readonly text: string;
  /** A program produced the text, so its lines are not those of `path` and it cannot be edited in Git. */
  readonly isBuilt?: boolean;
  /** A key that is repeated with another value is a warning, not an error, and the last one wins. */
  readonly allowsRepeatedKeys?: boolean;
}

/** Where a manifest begins: line and column count from 1. */
export interface ManifestPlace {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  /** Set in a program's output, whose lines the user cannot look up: the object's kind and name. */
  readonly object?: string;
}

export function placeText({ file, line, column, object }: ManifestPlace): string {
  return object === undefined ? `${file}:${line}:${column}` : `${file} (${object})`;
}

/** For messages that name the object themselves. */
export function fileAndLine({ file, line, object }: ManifestPlace): string {
  return object === undefined ? `${file}:${line}` : file;
}

/** What is known about a manifest that depends on a chart, variables or a decryption key. */
interface Rendering {
  readonly generated: readonly GeneratedField[];
  /** It holds decrypted values or variables from Secrets. */
  readonly isSensitive: boolean;
  /** The fields that variables were substituted into. */
  readonly substituted?: readonly (readonly Step[])[];
  /** A program produced it, so its file does not hold it as text. */
  readonly isBuilt?: boolean;
}

/** One desired object and where it came from. */
export interface Manifest {
  readonly id: ObjectId;
  readonly apiVersion: string;
  /** As written, minus what is stripped, with `metadata.namespace` filled in for namespaced kinds. */
  readonly body: JsonObject;
  readonly place: ManifestPlace;
  readonly hook?: Hook;
  /** Absent when the commit alone determines the manifest. */
  readonly rendering?: Rendering;
  /** Set with `rendering`: identifies the content. It is the same for every render, and reveals no secret. */
  readonly digest?: string;
}

/** Something that works but that the author would want to know. */
export interface Lint {
  readonly where: string;
  readonly what: string;
  /** Warnings with the same topic are counted as repeats. Defaults to `what`. */
  readonly topic?: string;
}

/** Input from which no object was read. */
export interface LeftOut {
  /** Its path; when it does not parse, with the line and column of the first fault. */
  readonly where: string;
  /** Why it was not understood, which holds pruning; `null` when it is known to define no object. */
  readonly fault: string | null;
}

/** Whether a kind lives in a namespace; `undefined` when nothing that was asked knows the kind. */
export type ScopeOf = (kind: {
  readonly group: string;
  readonly kind: string;
}) => "namespaced" | "cluster" | undefined;

/** One object of a file, before the rest of the revision is known. */
export interface WrittenManifest {
  /** Its namespace is the written one: empty when the manifest names none. */
  readonly id: ObjectId;
  readonly apiVersion: string;
  /** Without what is stripped. */
  readonly body: JsonObject;
  readonly place: ManifestPlace;
  readonly rendering?: Rendering;
}

/** What one file says. Depends on nothing but its path and text. */
interface FileContent {
  readonly manifests: readonly WrittenManifest[];
  readonly lints: readonly Lint[];
  readonly leftOut: readonly LeftOut[];
}

/** A file that may be used, or its problems. */
export type ParsedFile =
  | { readonly ok: true; readonly value: FileContent }
  | {
      readonly ok: false;
      readonly problems: readonly Problem[];
      /** What can be read of it all the same: to look for more problems, never to be applied. */
      readonly rest: readonly WrittenManifest[];
    };
