import { dequal } from "dequal";
import type { AutomationNeeds } from "../../compat/content/automation.ts";
import type { ToolObject } from "../../compat/tool.ts";
import { TOOLS } from "../../compat/tools/tools.ts";
import type { PullRequestOrigin, ToolOrigin } from "../../config/agent-config.ts";
import type { GeneratedFor } from "../../config/surroundings/model.ts";
import type { ArgoObject } from "../../config/surroundings/objects.ts";
import { normalizeFolder } from "../../manifests/files/source-tree.ts";
import type { DataObject } from "../../manifests/inputs/data-objects.ts";
import { formatLocation, type ParsedManifest } from "../../manifests/manifest.ts";
import { type Labelled, readLabels } from "../../manifests/stack-labels.ts";
import type { Problem } from "../../model/base/problem.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { isJsonObject, type JsonObject, textAt } from "../../model/object/json.ts";

const GROUP = "lockstep.dev";
const API_VERSION = `${GROUP}/v1`;

/** A request in Git for a child stack. It is untrusted, and has not been validated yet. */
export interface Declaration extends Labelled {
  readonly name: string;
  /** The keys of a stack, as in the configuration file. */
  readonly spec: JsonObject;
  readonly file: string;
  /** The location for errors. */
  readonly where: string;
  /** Errors found before `spec` is validated. */
  readonly problems: readonly Problem[];
  /**
   * The name of the child's folder before `children.name` is applied, if `children.folders` matches it.
   * It is never stored: `withFolderName` adds it when the child is configured.
   */
  readonly folderName?: string;
  /** Set for an object of Flux or Argo CD. `spec` is empty until `convertDeclarations` fills it in. */
  readonly object?: ToolObject;
  /** Set once `object` has been converted. */
  readonly tool?: ToolOrigin;
  /** The parent's `Declarations.defaultBranch`, with which `object` was converted. */
  readonly defaultBranch?: string | undefined;
  /** Set if `object` refers to an object that was not found, while some stacks have not been read yet. */
  readonly isWaiting?: true;
  /** Set if a set declares the child for a pull request. */
  readonly environment?: PullRequestOrigin;
}

/** What a set makes of its pull requests. It is no part of the set's revision, and is not stored. */
export interface SetEnvironments {
  readonly children: readonly Declaration[];
  /** By `pullRequestKey`: why an open pull request has no declaration. Its stacks stay as they are. */
  readonly refused: ReadonlyMap<string, string>;
  /** By `pullRequestKey`: the closed pull requests that still have stacks. */
  readonly closed?: ReadonlySet<string>;
  /** Why the pull requests are not known. All stacks then stay as they are. */
  readonly unknown?: string | undefined;
}

/** The child stacks that one commit of a parent declares. */
export interface Declarations {
  readonly children: readonly Declaration[];
  /** The objects of Flux or Argo CD, including those that declare no stack. */
  readonly toolObjects?: readonly ToolObject[];
  /** The branch that `HEAD` names in the parent's repository, if Applications need it and it is known. */
  readonly defaultBranch?: string | undefined;
  /** The ConfigMaps and Secrets among the parent's manifests, which children may take inputs from. */
  readonly dataObjects?: readonly DataObject[];
  readonly automation?: AutomationNeeds | undefined;
  /** Argo CD's Secrets and `argocd-cm` among the parent's manifests. */
  readonly argoObjects?: readonly ArgoObject[];
  /** Set if an ApplicationSet has generated the declarations. */
  readonly generatedFor?: GeneratedFor | undefined;
  /** Set in the record of a running set that lists pull requests. `children` includes theirs. */
  readonly environments?: SetEnvironments;
  /** False if a file could not be read. A child that is absent from `children` may then still be declared. */
  readonly isComplete: boolean;
  /** Errors that belong to no single child, such as a syntax error in a file of declarations. */
  readonly problems?: readonly Problem[];
  /** An error for each unreadable file or unknown kind that may be a child's declaration. */
  readonly unreadable?: readonly Problem[];
  /** The files that could not be parsed. Set only if nothing else makes `isComplete` false. */
  readonly unparsed?: readonly UnreadDeclaration[];
}

/** What is known about a declaration that cannot be parsed, or that is rejected. */
export interface UnreadDeclaration {
  readonly file: string;
  /** The words in the declaration's text, in lower case. One of them may be a child's name. */
  readonly words: ReadonlySet<string>;
  /** The tokens in the declaration's text, normalised as paths. One of them may be a child's folder. */
  readonly paths: ReadonlySet<string>;
  /** The text was too long to scan, so it may name any child. `paths` then has only children's folders. */
  readonly isUnscanned?: true;
}

/** A child's name, and the file or folder that declares it. */
export type ChildOrigin = Pick<Declaration, "name" | "file">;

/** A scan takes about 30 times the memory of its text. */
const SCANNED_LENGTH_MAX = 1024 * 1024;

/** @param folders The folders of children, which are looked for in a text that is too long to scan. */
export function scanUnreadDeclaration(
  file: string,
  text: string,
  folders: readonly string[] = [],
): UnreadDeclaration {
  if (text.length > SCANNED_LENGTH_MAX) {
    const pattern = new RegExp(
      `(?:${folders.map((each) => RegExp.escape(each)).join("|")})(?![\\w.@+-])`,
      "g",
    );
    const found = folders.length === 0 ? [] : text.matchAll(pattern).map(([path]) => path);
    return { file, words: new Set(), paths: new Set(found), isUnscanned: true };
  }
  const words = new Set(text.toLowerCase().match(/[a-z\d-]+/g));
  return { file, words, paths: new Set(text.match(/[\w./@+-]+/g)?.map(normalizeFolder)) };
}

/**
 * Whether one of `unread` may be the child's declaration, because it is in the child's declaring
 * file or mentions the child's name or folder.
 */
export function mayBeDeclaredIn(
  unread: readonly UnreadDeclaration[],
  { name, file }: ChildOrigin,
): boolean {
  return unread.some(
    (each) =>
      each.file === file ||
      each.isUnscanned === true ||
      each.words.has(name) ||
      each.paths.has(file),
  );
}

/** Whether the child's declaration may be among the inputs that could not be read. */
export function mayBeUnreadable(
  { isComplete, unparsed }: Declarations,
  child: ChildOrigin,
): boolean {
  return !isComplete && (unparsed === undefined || mayBeDeclaredIn(unparsed, child));
}

/**
 * Whether a document declares a child stack. Every kind in Lockstep's API group counts, so that a
 * misspelled kind makes the child invalid instead of removing it.
 */
export function isDeclaration({ id }: ParsedManifest): boolean {
  return id.group === GROUP;
}

/**
 * Whether a document in a parent is a declaration with a typo in its API group. If it were treated
 * as an ordinary object, the child's files would be applied by the parent, or with the default
 * settings of their folder.
 */
export function isMisspelledDeclaration({ id: { group, kind } }: ParsedManifest): boolean {
  const hasSimilarGroup = group.includes("lockstep") || suggestKey(group, [GROUP]) !== undefined;
  // A Stack in a group without a dot must be a typo: every CRD's group has a dot, and Kubernetes has no
  // built-in kind Stack.
  return kind.toLowerCase() === "stack" && (hasSimilarGroup || !group.includes("."));
}

/** Whether an object of a kind that the cluster does not serve may be a declaration with a typo. */
export function resemblesDeclaration({ id }: ParsedManifest): boolean {
  return id.kind.toLowerCase() === "stack" || id.group.includes("lockstep");
}

/** @param hasSecret Whether a value contains a decrypted value, or a variable from a Secret. */
export function readDeclaration(
  manifest: ParsedManifest,
  hasSecret: (value: JsonObject) => boolean,
): Declaration {
  const { id, apiVersion, body, location, rendering } = manifest;
  const where = formatLocation(location);
  const { spec } = body;
  const problems: Problem[] = [];
  if (id.kind !== "Stack" || apiVersion !== API_VERSION) {
    const expected = `apiVersion: ${API_VERSION} and kind: Stack`;
    problems.push({ where, what: `${apiVersion} has no kind ${id.kind}`, expected });
  } else if (!isJsonObject(spec)) {
    problems.push({ where, what: "spec is missing", expected: "the keys of a stack" });
  } else if (rendering?.isSensitive === true && hasSecret(spec)) {
    // A secret is rejected here, because a child's settings are shown and stored without masking.
    const expected = "the secret in a file of the child, such as an encrypted values file";
    problems.push({ where, what: "spec contains a secret value", expected });
  } else if (rendering !== undefined && rendering.generated.length > 0) {
    const expected = "no random value or time in a declaration";
    problems.push({ where, what: "the declaration differs in each render", expected });
  }
  const isUsable = problems.length === 0 && isJsonObject(spec);
  return {
    name: id.name,
    spec: isUsable ? spec : {},
    file: location.file,
    where,
    problems,
    ...readLabels(manifest),
  };
}

/** The path that a declaration names in its parent's repository, if any. */
export function declaredPathOf({ spec }: Pick<Declaration, "spec">): string | undefined {
  return textAt(spec, "source", "url") === undefined ? textAt(spec, "source", "path") : undefined;
}

/**
 * The paths that a declaration may read in its parent's repository: the value of each `path` or `chart`
 * key.
 */
export function pathsInDeclaration(declaration: Declaration | undefined): readonly string[] {
  const text = JSON.stringify(settingsOf(declaration) ?? {});
  return (text.match(/(?<="(?:path|chart)":")[^"]+/g) ?? []).map(normalizeFolder);
}

export function settingsOf(declaration: Declaration | undefined): unknown {
  return declaration?.object?.body ?? declaration?.spec;
}

export function findChild(all: Declarations | undefined, name: string): Declaration | undefined {
  return all?.children.find((each) => each.name === name);
}

export function haveSameSettings(a: Declaration | undefined, b: Declaration | undefined): boolean {
  return dequal(settingsOf(a), settingsOf(b));
}

/**
 * One declaration for each stack that the object declares. `spec` stays empty until
 * `convertDeclarations` runs, because it may depend on objects in other stacks.
 */
export function declareToolObject(object: ToolObject): readonly Declaration[] {
  const { file, where, environment, labels } = object;
  return TOOLS[object.tool].stackNamesOf(object).map((name) => ({
    name,
    spec: {},
    file,
    where,
    problems: [],
    object,
    ...(labels && { labels }),
    ...(environment && { environment }),
  }));
}
