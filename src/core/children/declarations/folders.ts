import type { StackConfig } from "../../config/agent-config.ts";
import { STRING_CHECKS } from "../../config/values/text.ts";
import { normalizeFolder, type TreeEntry } from "../../manifests/files/source-tree.ts";
import { joinWithStars } from "../../model/base/glob.ts";
import { type Declaration, declaredPathOf } from "./declarations.ts";

type Parent = Pick<StackConfig, "children" | "source">;

/**
 * The folders of a commit that `children.folders` matches, sorted. A symlink or submodule counts,
 * so that replacing a folder with one never looks like its removal.
 *
 * @param base The folder that patterns without a leading slash are relative to.
 */
export function matchFolders(
  patterns: readonly string[],
  base: string,
  entries: readonly Pick<TreeEntry, "path" | "kind">[],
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
 * A folder's name, before `children.name` is applied. Under `nameFrom: wildcard`, it joins the names of the
 * folders that the pattern's wildcards match with dashes.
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

/**
 * Adds `folderName` if the parent's `children.folders` matches the declared path. It follows from the
 * settings alone, so a declaration from a stored revision or a state ConfigMap gets it too.
 */
export function withFolderName(declaration: Declaration, parent: Parent): Declaration {
  const folder = normalizeFolder(declaredPathOf(declaration) ?? ".");
  if ((declaration.tool ?? declaration.object) || !isChildFolder(folder, parent)) {
    return declaration;
  }
  return { ...declaration, folderName: nameFolder(folder, parent.children, parent.source.path) };
}

/** Whether the parent's `children.folders` matches the folder, if that exists. */
export function isChildFolder(folder: string, { children, source }: Parent): boolean {
  const entries = [{ path: `${folder}/`, kind: "file" }] as const;
  return matchFolders(children?.folders ?? [], source.path, entries).includes(folder);
}

/**
 * The child for a folder, in a namespace of its own name.
 * @param pattern The parent's `children.name`.
 */
export function declareFolder(
  folder: string,
  folderName: string,
  pattern: string | undefined,
  mayCreateNamespace: boolean,
): Declaration {
  const name = pattern?.split("{name}").join(folderName) ?? folderName;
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
 * own name is not a DNS label.
 *
 * Under `children.name`, only a document with the name of the folder's child gets its namespace. Any other
 * would keep its name and leave its data behind when the pattern is added or changed, so it is invalid.
 */
export function withFolderDefaults(
  document: Declaration,
  folder: Declaration,
  folderName: string,
): Declaration {
  if ("namespace" in document.spec || !STRING_CHECKS.dnsLabel(folderName).ok) return document;
  if (folder.name !== folderName && folder.name !== document.name) {
    const what = `spec.namespace is missing, and children.name names this folder's child ${folder.name}`;
    const expected = `the namespace that stack ${document.name} runs in, or metadata.name: ${folder.name}`;
    return { ...document, problems: [{ where: document.where, what, expected }] };
  }
  return { ...document, spec: { ...folder.spec, ...document.spec } };
}
