import type { StackConfig } from "../../config/agent-config.ts";
import { STRING_CHECKS } from "../../config/values/text.ts";
import { normalizeFolder, type TreeEntry } from "../../manifests/files/source-tree.ts";
import { joinWithStars } from "../../model/base/glob.ts";
import type { Declaration } from "./declarations.ts";

/**
 * The folders of a commit that `children.folders` matches, sorted. A symlink or submodule counts,
 * so that replacing a folder with one never looks like its removal.
 *
 * @param base The folder that patterns without a leading slash are relative to.
 */
export function matchFolders(
  patterns: readonly string[],
  base: string,
  entries: readonly TreeEntry[],
): readonly string[] {
  const folders = new Set<string>();
  for (const pattern of patterns) {
    const expression = compileFolderPattern(pattern.replace(/^!/, ""), base);
    for (const { path, kind } of entries) {
      const folder = expression.exec(kind === "file" ? path : `${path}/`)?.[0];
      if (folder === undefined) continue;
      if (pattern.startsWith("!")) folders.delete(folder);
      else folders.add(folder);
    }
  }
  return [...folders].toSorted();
}

/** Matches the folder at the start of a path. As in a shell, `*` skips names that begin with a dot. */
function compileFolderPattern(pattern: string, base: string): RegExp {
  const prefix = pattern.startsWith("/") || base === "." ? "" : `${RegExp.escape(base)}/`;
  const chunks = normalizeFolder(pattern)
    .split(/\*+/)
    .map((chunk, index, { length }) => {
      const nextStarStartsName = index < length - 1 && (chunk === "" || chunk.endsWith("/"));
      return RegExp.escape(chunk) + (nextStarStartsName ? "(?!\\.)" : "");
    });
  return new RegExp(`^${prefix}${joinWithStars(chunks, "[^/]")}(?=/)`);
}

/**
 * The name of a folder's child. Under `nameFrom: wildcard`, it joins the names of the folders that the
 * pattern's wildcards match with dashes.
 */
export function nameFolder(
  folder: string,
  children: Pick<NonNullable<StackConfig["children"]>, "folders" | "nameFrom"> | undefined,
  base: string,
): string {
  const names = folder.split("/");
  const pattern = (children?.nameFrom === "wildcard" ? children.folders : []).findLast(
    (each) =>
      !each.startsWith("!") && compileFolderPattern(each, base).exec(`${folder}/`)?.[0] === folder,
  );
  const segments = normalizeFolder(pattern ?? ".").split("/");
  const matched = names
    .slice(-segments.length)
    .filter((_, index) => segments[index]?.includes("*"));
  return (matched.length > 0 ? matched : names.slice(-1)).join("-");
}

/** The child for a folder, in a namespace of its own name. */
export function declareFolder(
  folder: string,
  name: string,
  mayCreateNamespace: boolean,
): Declaration {
  const spec = { namespace: name, createNamespace: mayCreateNamespace, source: { path: folder } };
  return { name, spec, file: folder, where: folder, problems: [] };
}

/**
 * Whether a declaration from Git was made by `declareFolder`. Only then does `where` equal `file`:
 * a document's `where` also has a line and column.
 */
export function isFolderDeclaration({ file, where }: Declaration): boolean {
  return file === where;
}

/**
 * Adds a folder's default settings to its Stack document, so that adding a document does not move
 * objects to another namespace. Does nothing if the document sets a namespace, or if the folder's
 * name is not a DNS label.
 */
export function withFolderDefaults(document: Declaration, folder: Declaration): Declaration {
  if ("namespace" in document.spec || !STRING_CHECKS.dnsLabel(folder.name).ok) return document;
  return { ...document, spec: { ...folder.spec, ...document.spec } };
}
