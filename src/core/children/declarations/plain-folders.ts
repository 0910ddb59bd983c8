import type { StackConfig } from "../../config/agent-config.ts";
import { hasManifestExtension, KUSTOMIZATION_FILE } from "../../manifests/files/selection.ts";
import { lastSegmentOf, type TreeEntry } from "../../manifests/files/source-tree.ts";

/** What each declaration of a child, AppProject, `argocd-cm` or Secret of Argo CD has in its text. */
const DECLARING_TEXT = /argoproj\.io\/v|fluxcd\.|lockstep\.dev\/v|argocd-cm|secret-type/;

/** Escapes, tags, variables, ciphertext and UTF-16, in which a text may say what it does not spell. */
const INDIRECT_TEXT = /\\|!\S|\$[${]|ENC\[|\0/;

/**
 * Whether all of a stack's objects are written out in its files, and not built or changed by its settings.
 * @param entries Those below its path.
 */
export function isPlainFolder(stack: StackConfig, entries: readonly TreeEntry[]): boolean {
  const { applicationSet, children, commonMetadata, helm, kustomize, resourceSet } = stack;
  return (
    (applicationSet ?? resourceSet ?? helm.chart ?? kustomize ?? commonMetadata) === undefined &&
    children?.folders.length === 0 &&
    // A path that leads through a symlink has none.
    entries.length > 0 &&
    entries.every(
      (each) =>
        each.kind === "file" &&
        hasManifestExtension(each) &&
        !KUSTOMIZATION_FILE.test(each.path) &&
        !/^\.|^Chart\.yaml$/.test(lastSegmentOf(each.path)),
    )
  );
}

/** Whether a file of a plain folder may declare a child, or configure Argo CD. */
export function mayDeclare(text: string): boolean {
  return DECLARING_TEXT.test(text) || INDIRECT_TEXT.test(text);
}

const PROJECT_KIND = /\bkind["']?\s*:\s*["']?AppProject\b/;
const NAME_VALUE = /\bname["']?\s*:\s*["']?([\w.-]+)/g;

/** The names in a text's AppProjects, which include their own. The text may be a template, or invalid. */
export function scanProjectNames(text: string): readonly string[] {
  if (!text.includes("AppProject")) return [];
  const projects = text.split(/^---/m).filter((each) => PROJECT_KIND.test(each));
  return projects.flatMap((each) => Array.from(each.matchAll(NAME_VALUE), ([, name = ""]) => name));
}
