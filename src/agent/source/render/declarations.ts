import {
  type Declaration,
  type Declarations,
  declaredPathOf,
  declareToolObject,
  isDeclaration,
  isMisspelledDeclaration,
  readDeclaration,
  resemblesDeclaration,
  type UnreadDeclaration,
} from "../../../core/children/declarations/declarations.ts";
import {
  declareFolder,
  matchFolders,
  nameFolder,
  withFolderDefaults,
} from "../../../core/children/declarations/folders.ts";
import { findRefusedKeys } from "../../../core/children/declarations/spec.ts";
import type { ToolObject } from "../../../core/compat/tool.ts";
import {
  checkKindSpelling,
  describeDeclaringKind,
  findSimilarKind,
} from "../../../core/compat/tools/misspelled-kinds.ts";
import {
  belongsToTool,
  findToolOfKind,
  readToolObject,
  toolsNamed,
} from "../../../core/compat/tools/tools.ts";
import { isInAllow, type StackConfig } from "../../../core/config/agent-config.ts";
import { findDeclarationDenial } from "../../../core/config/values/project-limits.ts";
import { isWithin, normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import {
  type DataObject,
  isDataObject,
  readDataObject,
} from "../../../core/manifests/inputs/data-objects.ts";
import type { SecretValues } from "../../../core/manifests/inputs/secret-values.ts";
import {
  formatLocation,
  type ParsedManifest,
  type SkippedInput,
} from "../../../core/manifests/manifest.ts";
import { Memos, memoize } from "../../../core/model/base/memoize.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { type JsonObject, objectAt } from "../../../core/model/object/json.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { reuseIfEqual } from "../../runtime/reuse.ts";
import { mapInSlices } from "../../runtime/turns.ts";
import { FieldLocations } from "./field-locations.ts";

export interface ChildOptions extends Partial<Pick<StackConfig, "children" | "allow">> {
  readonly source: Pick<SourcePort, "readRepositoryTree" | "findFile" | "readBytes">;
  readonly path: string;
  readonly defaultNamespace: string;
  /** The name of the stack's parent, if that declares it by a folder or a Stack document. */
  readonly declaringParent?: string | undefined;
}

/** The folders and documents of a commit that declare child stacks, before they are interpreted. */
export interface ChildContent {
  readonly folders: readonly string[];
  readonly documents: readonly ParsedManifest[];
  /** The objects of Flux or Argo CD, and of its installation. None of them is applied. */
  readonly toolDocuments: readonly ParsedManifest[];
  readonly generatedFor?: Declarations["generatedFor"];
  /** The declaration files that cannot be parsed. */
  readonly unparsed: readonly UnreadDeclaration[];
  /** The errors in those files, or in an ApplicationSet. */
  readonly problems: readonly Problem[];
}

export async function findChildFolders(
  commit: string,
  { children, source, path }: Omit<ChildOptions, "defaultNamespace">,
): Promise<readonly string[]> {
  if (children === undefined || children.folders.length === 0) return [];
  return matchFolders(children.folders, path, await source.readRepositoryTree(commit));
}

/**
 * The paths below the stack's path that Stack documents assign to children. A path that contains
 * its own Stack document is left out.
 */
export function findDeclaredPaths(
  documents: readonly ParsedManifest[],
  stackPath: string,
): readonly string[] {
  return documents.flatMap(({ body, location }) =>
    possiblePathsOf(body)
      .map(normalizeFolder)
      .filter(
        (path) => isWithin(path, stackPath) && !isWithin(location.file, path) && path !== stackPath,
      ),
  );
}

/**
 * The paths that a Stack document may name. If its `spec` or `path` key may be misspelled, any
 * string value outside `metadata` may be the path.
 */
function possiblePathsOf(document: JsonObject): readonly string[] {
  const { metadata: _, ...body } = document;
  const spec = objectAt(body, "spec");
  const path = spec && declaredPathOf({ spec });
  if (path !== undefined) return [path];
  const mayBeMisspelled = spec === undefined || findRefusedKeys(spec, "").length > 0;
  return mayBeMisspelled ? (JSON.stringify(body).match(/(?<=:")[^"]+/g) ?? []) : [];
}

/**
 * Whether an unparsable file has only Stack documents, so that the rest of the commit can be
 * applied without it. False if it may name a subfolder of the stack, because the stack would then
 * apply that child's files as its own.
 */
export function containsOnlyDeclarations(text: string, { children, path }: ChildOptions): boolean {
  if (children?.from.includes("lockstep") !== true) return false;
  const stackPath = normalizeFolder(path);
  if (stackPath === "." ? text.includes("path") : text.includes(`${stackPath}/`)) return false;
  const documents = text
    .replaceAll(/^[ \t]*#.*$/gm, "")
    .split(/^---.*$/m)
    .filter((each) => each.trim() !== "");
  return documents.every((each) => {
    const header = (each.match(/^(?:apiVersion|kind):.*$/gm) ?? []).toSorted().join("\n");
    return /^apiVersion: +["']?lockstep\.dev\/v1\b.*\nkind: +["']?Stack\b.*$/.test(header);
  });
}

/**
 * The unreadable files and unknown kinds that may be a child's declaration. A child that they may
 * declare does not count as removed.
 * @param unknownObjects An object of each kind that the cluster does not serve.
 */
export function findUnreadableInputs(
  skippedInputs: readonly SkippedInput[],
  unknownObjects: readonly ParsedManifest[],
  { children }: ChildOptions,
): readonly Problem[] {
  const consequence = "no child is removed, because this may declare it";
  return [
    ...skippedInputs.flatMap(({ where, fault }) =>
      fault === null
        ? []
        : { where, what: `${consequence}: ${fault}`, expected: "a valid or ignored file" },
    ),
    ...unknownObjects.flatMap((each) => {
      const { apiVersion, id, location } = each;
      const similarKind = findSimilarKind(id.kind, toolsNamed(children?.from));
      if (similarKind === undefined && !resemblesDeclaration(each)) return [];
      return {
        where: formatLocation(location),
        what: `${consequence}: ${apiVersion} has no kind ${id.kind}`,
        expected:
          similarKind === undefined
            ? "apiVersion: lockstep.dev/v1 and kind: Stack"
            : describeDeclaringKind(similarKind),
      };
    }),
  ];
}

/** @param samples An object of each kind that the stack applies. */
export function rejectMisspelledKinds(
  { toolDocuments }: ChildContent,
  samples: readonly ParsedManifest[],
  { children }: ChildOptions,
): readonly Problem[] {
  const tools = toolsNamed(children?.from);
  return [...toolDocuments, ...samples].flatMap((each) => checkKindSpelling(each, tools));
}

export function rejectUnexpectedDeclarations(
  documents: readonly ParsedManifest[],
  { children, declaringParent }: ChildOptions,
): readonly Problem[] {
  if (children?.from.includes("lockstep") === true) return [];
  const what = "the document declares a child stack, but this stack has none";
  const problem =
    declaringParent === undefined
      ? { what, expected: "children.from: [lockstep] in the stack's settings" }
      : {
          what: `${what}; move the document under the source.path of its parent, stack ${declaringParent}`,
          expected: "",
        };
  return documents.map(({ location }) => ({ where: formatLocation(location), ...problem }));
}

/** Reports the declarations that the stack's Argo CD AppProjects do not permit. */
export function findProjectViolations(
  { documents, toolDocuments }: ChildContent,
  { allow, children, defaultNamespace }: ChildOptions,
): readonly Problem[] {
  const { projects = [] } = allow ?? {};
  if (projects.length === 0) return [];
  const tools = toolsNamed(children?.from);
  const toolObjects = toolDocuments.filter(({ id }) => findToolOfKind(id, tools));
  return [...documents, ...toolObjects].flatMap(({ id: idInGit, location }) => {
    const id = { ...idInGit, namespace: idInGit.namespace || defaultNamespace };
    return projects
      .flatMap((each) => findDeclarationDenial(each, id) ?? [])
      .map((reason) => ({
        where: formatLocation(location),
        what: `${objectKey(id)} is not allowed: ${reason}`,
        expected: "only objects that this stack may write",
      }));
  });
}

/**
 * Reads and caches declarations. An unchanged document or folder gives the same object as for the previous
 * commit.
 */
export class DeclarationCache {
  readonly #byDocument = new WeakMap<ParsedManifest, Declaration>();
  #byFolder = new Map<string, Declaration>();
  #last: Declarations | undefined;
  readonly #withDefaults = memoize(withFolderDefaults);

  /** The previous commit's declarations if these are equal, so that they are digested and encoded once. */
  reuse(declarations: Declarations): Declarations {
    this.#last = reuseIfEqual(this.#last, declarations);
    return this.#last;
  }

  /** Separates a file's declarations from its objects. An unchanged file gives the same arrays. */
  readonly split = memoize(
    (manifests: readonly ParsedManifest[], from: readonly string[] | undefined) => {
      const readsStackDocuments = from?.includes("lockstep") === true;
      const tools = toolsNamed(from);
      const documents = manifests.filter(
        (each) => isDeclaration(each) || (readsStackDocuments && isMisspelledDeclaration(each)),
      );
      const toolDocuments = manifests.filter((each) => belongsToTool(each, tools));
      const notApplied = new Set([...documents, ...toolDocuments]);
      const objects =
        notApplied.size === 0 ? manifests : manifests.filter((each) => !notApplied.has(each));
      return { documents, toolDocuments, objects };
    },
  );

  readonly #memos = new Memos();
  readonly #declareToolObject = memoize(declareToolObject);
  readonly #locations = new FieldLocations();

  /**
   * Finds the file and line of each Flux or Argo CD object and of its unsupported fields, for
   * `read` to report.
   */
  async locateFields(
    commit: string,
    documents: readonly ParsedManifest[],
    buildPaths: readonly string[],
    options: ChildOptions,
  ): Promise<void> {
    const objects = await this.#readToolObjects(documents, options);
    await this.#locations.search(objects, buildPaths, commit, options.source);
  }

  async #readToolObjects(
    documents: readonly ParsedManifest[],
    { children, defaultNamespace }: ChildOptions,
  ): Promise<readonly ToolObject[]> {
    const objects = await mapInSlices(documents, (each) =>
      this.#memos.call(readToolDocument, each, children?.from, defaultNamespace),
    );
    return objects.filter((each) => each !== undefined);
  }

  /** The ConfigMaps and Secrets in `files`, which children may take inputs from. */
  async readDataObjects(
    files: readonly (readonly ParsedManifest[])[],
    { children, defaultNamespace }: ChildOptions,
  ): Promise<{ readonly dataObjects?: readonly DataObject[] }> {
    if ((children?.from.length ?? 0) === 0) return {};
    const objects = await mapInSlices(
      files.flatMap((file) => this.#memos.call(findDataManifests, file)),
      (each) => this.#memos.call(readDataObject, each, defaultNamespace),
    );
    return { dataObjects: objects.filter((each) => each !== undefined) };
  }

  async read(
    content: ChildContent,
    options: ChildOptions,
    secrets: SecretValues,
  ): Promise<Pick<Declarations, "children" | "toolObjects">> {
    const unlocated = await this.#readToolObjects(content.toolDocuments, options);
    const toolObjects = unlocated.map((each) => this.#locations.withLocations(each));
    const children = [
      ...this.#readDocumentsAndFolders(content, options, secrets),
      ...toolObjects.flatMap((each) => this.#declareToolObject(each)),
    ];
    return { children, ...(toolObjects.length > 0 && { toolObjects }) };
  }

  #readDocumentsAndFolders(
    { folders, documents, unparsed }: ChildContent,
    { allow, children, path }: ChildOptions,
    secrets: SecretValues,
  ): Declarations["children"] {
    const documentDeclarations = documents.map((document) => {
      const declaration =
        this.#byDocument.get(document) ??
        readDeclaration(document, (value) => secrets.occursIn(value));
      this.#byDocument.set(document, declaration);
      return declaration;
    });
    const mayCreateNamespace = isInAllow(allow, "Namespace");
    this.#byFolder = new Map(
      folders.map((each) => [
        each,
        this.#byFolder.get(each) ??
          declareFolder(each, nameFolder(each, children, path), children?.name, mayCreateNamespace),
      ]),
    );
    // A Stack document replaces the declaration of the child folder that it names.
    const foldersWithoutDocument = new Map(this.#byFolder);
    const merged = documentDeclarations.map((each) => {
      const folder = this.#byFolder.get(normalizeFolder(declaredPathOf(each) ?? "."));
      if (folder === undefined) return each;
      foldersWithoutDocument.delete(folder.file);
      return this.#withDefaults(each, folder, nameFolder(folder.file, children, path));
    });
    // A document that cannot be parsed also replaces any folder that it mentions.
    const folderDeclarations = [...foldersWithoutDocument.values()].filter(
      ({ file }) => !unparsed.some(({ paths }) => paths.has(file)),
    );
    return [...merged, ...folderDeclarations];
  }
}

function readToolDocument(
  document: ParsedManifest,
  from: readonly string[] | undefined,
  namespace: string,
): ToolObject | undefined {
  return readToolObject(document, toolsNamed(from), namespace);
}

function findDataManifests(file: readonly ParsedManifest[]): readonly ParsedManifest[] {
  return file.filter(isDataObject);
}
