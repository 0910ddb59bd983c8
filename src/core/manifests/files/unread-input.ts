// Input that Lockstep cannot read may still define objects, so it blocks pruning. This module
// decides which files certainly define none. For all others, it gives the reason why they were not
// read.

import type { Problem } from "../../model/base/problem.ts";
import { isJsonObject, type Json } from "../../model/object/json.ts";
import type { SkippedInput } from "../manifest.ts";
import { CIPHERTEXT } from "./ciphertext.ts";
import { normalizeFolder } from "./source-tree.ts";
import { decodeText } from "./text-encoding.ts";

const LFS_POINTER = "version https://git-lfs";

/**
 * File extensions of documentation, programs, media and key stores. Such files may quote a
 * manifest, but no GitOps tool deploys them.
 */
const NON_MANIFEST_EXTENSIONS: ReadonlySet<string> = new Set(
  [
    "md mdx markdown rst adoc html css pdf doc docx xls xlsx ppt pptx odt ods odp ipynb patch diff",
    "sh bash zsh bats ps1 bat cmd mk go py pyc js mjs cjs ts tsx jsx rb rs java kt cs php groovy rego",
    "png jpg jpeg gif svg ico webp avif bmp drawio excalidraw mp3 mp4 mov webm woff woff2 ttf otf eot",
    "der p12 pfx jks ds_store swp",
  ].flatMap((group) => group.split(" ")),
);
const NON_MANIFEST_NAME =
  /(?:^|\/)(?:(?:readme|license|changelog|notes|notice)(?:\.txt)?|(?:make|docker|jenkins|just|tilt|vagrant)file|thumbs\.db)$/i;

/**
 * Extensions of languages that generate manifests. Their source need not contain `apiVersion` or
 * `kind`.
 */
const GENERATOR_EXTENSION = /\.(?:jsonnet|libsonnet|cue|dhall|pkl|ncl|k|star)$/i;
const ENCRYPTED_HEADER = /^-----BEGIN (?:AGE ENCRYPTED FILE|PGP MESSAGE)|^\$ANSIBLE_VAULT;/;

/** The error for a file whose text starts like a Git LFS pointer. */
export function findLfsPointer(path: string, text: string): Problem | undefined {
  if (!text.startsWith(LFS_POINTER)) return undefined;
  return {
    where: `${path}:1:1`,
    what: "the file is a Git LFS pointer, which is not supported",
    expected: "the file itself in Git",
  };
}

/** Whether the name alone shows that a file defines no objects. */
export function isNonManifestFile(path: string): boolean {
  const extension = /\.([^./]+)$/.exec(path)?.[1] ?? "";
  return NON_MANIFEST_EXTENSIONS.has(extension.toLowerCase()) || NON_MANIFEST_NAME.test(path);
}

/** Why a file that no renderer reads may define objects; `undefined` if it defines none. */
export function explainUnreadFile(path: string, bytes: Uint8Array): string | undefined {
  const extension = GENERATOR_EXTENSION.exec(path)?.[0];
  if (extension !== undefined) return `${extension} files are not supported`;
  const { text } = decodeText(bytes);
  if (text.startsWith("#!/")) return undefined;
  if (text.startsWith(LFS_POINTER)) return "Git LFS is not supported";
  // oxlint-disable-next-line no-control-regex -- control characters tell binary data from text
  if (/[\u0000-\u0006]/.test(text)) return "it is an archive or another binary file";
  if (isEncrypted(text)) return "it is encrypted";
  return hasApiVersionAndKind(text)
    ? "it looks like a manifest, but its name does not end in .yaml, .yml or .json"
    : undefined;
}

/** Why a non-manifest document or text may still define objects; `undefined` if it defines none. */
export function explainUnreadDocument(value: Json): string | undefined {
  if (isJsonObject(value) && value["kind"] === "Kustomization") {
    return "it is a kustomization, but is not named kustomization.yaml";
  }
  if (isJsonObject(value) && isJsonObject(value["sops"])) return "it is encrypted";
  if (typeof value === "string" && isEncrypted(value)) return "it is encrypted";
  const hasNestedObjects =
    typeof value === "string" ? hasApiVersionAndKind(value) : containsObject(value);
  return hasNestedObjects ? "it contains objects below the top level" : undefined;
}

/**
 * Returns errors if the stack's `path` is a single file and could not be read. Such a file is
 * clearly meant as a manifest.
 */
export function findNamedFileProblems(
  path: string,
  skippedInputs: readonly SkippedInput[],
): readonly Problem[] {
  return skippedInputs.flatMap(({ where, fault }) =>
    fault !== null &&
    // A location is the path alone, `path:line:column` or `path (object)`.
    [":", " ("].some((end) => (where + end).startsWith(normalizeFolder(path) + end))
      ? [{ where, what: fault, expected: "Kubernetes objects in YAML or JSON" }]
      : [],
  );
}

/**
 * Whether the value has `apiVersion`, `kind` and `metadata`. A reference such as `scaleTargetRef`
 * lacks `metadata`.
 */
export function isCompleteObject(value: Json): boolean {
  return isJsonObject(value) && ["apiVersion", "kind", "metadata"].every((key) => key in value);
}

function containsObject(value: Json): boolean {
  if (value === null || typeof value !== "object") return false;
  return isCompleteObject(value) || Object.values(value).some(containsObject);
}

function isEncrypted(text: string): boolean {
  return ENCRYPTED_HEADER.test(text) || CIPHERTEXT.test(text);
}

function hasApiVersionAndKind(text: string): boolean {
  return /apiVersion\\*["']?\s*[:=]/.test(text) && /kind\\*["']?\s*[:=]/.test(text);
}
