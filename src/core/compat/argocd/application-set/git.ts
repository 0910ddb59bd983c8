import { z } from "zod";
import { PROFILES } from "../../../catalogue/profiles/profiles.ts";
import {
  ancestorsOf,
  folderOf,
  isWithin,
  lastSegmentOf,
  normalizeFolder,
  type TreeEntry,
} from "../../../manifests/files/source-tree.ts";
import { GLOB_LENGTH_MAX, joinWithStars } from "../../../model/base/glob.ts";
import { once } from "../../../model/base/memoize.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
} from "../../../model/object/json.ts";
import {
  flatten,
  GeneratorError,
  mapSoundElements,
  normalizeName,
  type Parameters,
  readYaml,
} from "./parameters.ts";

const pathPatternsSchema = z
  .array(z.object({ path: z.string().max(GLOB_LENGTH_MAX), exclude: z.boolean().nullish() }))
  .nullish();

export const gitSchema = z.object({
  repoURL: z.string(),
  revision: z.string().nullish(),
  directories: pathPatternsSchema,
  files: pathPatternsSchema,
  pathParamPrefix: z.string().nullish(),
  values: z.record(z.string(), z.string()).nullish(),
});

type GitGeneratorSpec = z.output<typeof gitSchema>;
type PathPatterns = NonNullable<GitGeneratorSpec["directories"]>;

const PATHS_PER_PAUSE = 32;

/** The commit that the Git generators of an ApplicationSet read. */
export interface GeneratorCommit {
  readonly entries: readonly TreeEntry[];
  /** `entries`, with the files of the submodules that are wanted. Absent if the stack reads none. */
  readonly openSubmodules?:
    | ((isWanted: (path: string) => boolean) => Promise<readonly TreeEntry[]>)
    | undefined;
  readonly readText: (entry: TreeEntry) => Promise<string>;
  /** Awaited between pieces of work, so that other work can run. */
  readonly pause?: () => Promise<void>;
  /** Whether a generator's repository and revision are those of the commit. */
  readonly matchesSource: (url: string, revision: string) => boolean;
}

/** Reads YAML of limited length, and then lets other work run. */
export async function readYamlAndPause(
  commit: GeneratorCommit,
  text: string,
  subject: string,
): Promise<Json> {
  const value = readYaml(text, subject);
  await commit.pause?.();
  return value;
}

/** Runs Git generators, and records the paths that they depend on. */
export class GitGenerators {
  /** The paths that the generators read: each pattern up to its first wildcard segment. */
  readonly footprint = new Set<string>();
  readonly #commit: GeneratorCommit;
  readonly #usesGoTemplates: boolean;
  readonly #folders = once(() => listFolders(this.#commit.entries));

  constructor(commit: GeneratorCommit, usesGoTemplates: boolean) {
    this.#commit = commit;
    this.#usesGoTemplates = usesGoTemplates;
  }

  /** @param errors Gets the errors of the files that are left out. */
  async run(git: GitGeneratorSpec, errors: GeneratorError[]): Promise<readonly Parameters[]> {
    const prefix = git.pathParamPrefix ?? "";
    if (!this.#commit.matchesSource(git.repoURL, git.revision || PROFILES.Application.defaultRef)) {
      throw new GeneratorError(
        "a Git generator names another repository or revision than the set reads",
        "one repository and revision in each matrix or merge; if it is a template, the parent stack's",
      );
    }
    if ((git.directories?.length ?? 0) > 0) {
      this.#addToFootprint(git.directories);
      const folders = await this.#foldersFor(git.directories ?? []);
      const selected = await this.#select(folders, git.directories, compileFolderPattern);
      return [...selected].map((folder) => this.#pathParameters(prefix, folder));
    }
    if ((git.files?.length ?? 0) === 0) {
      throw new GeneratorError("a Git generator selects nothing", "directories or files");
    }
    this.#addToFootprint(git.files);
    const paths = this.#commit.entries.map(({ path }) => path);
    const selected = await this.#select(paths, git.files, compileFilePattern);
    const files = this.#commit.entries
      .filter(({ path }) => selected.has(path))
      .toSorted((a, b) => (a.path < b.path ? -1 : 1));
    const results: Parameters[] = [];
    for (const file of files) {
      const pathParameters = this.#pathParameters(
        prefix,
        folderOf(file.path),
        lastSegmentOf(file.path),
      );
      const read = await mapSoundElements([file], errors, async () =>
        this.#readParameterFile(file),
      );
      for (const each of read.flat()) {
        results.push({ ...(this.#usesGoTemplates ? each : flatten(each)), ...pathParameters });
      }
    }
    return results;
  }

  /** Only directories are found in submodules, because Argo CD finds files with `git ls-files`. */
  async #foldersFor(patterns: PathPatterns): Promise<readonly string[]> {
    const { entries, openSubmodules } = this.#commit;
    function isWanted(path: string): boolean {
      return !isHidden(path) && maySelectBelow(patterns, path);
    }
    const needsSubmodule = entries.some(({ kind, path }) => kind === "submodule" && isWanted(path));
    return needsSubmodule && openSubmodules
      ? listFolders(await openSubmodules(isWanted))
      : this.#folders();
  }

  #addToFootprint(patterns: GitGeneratorSpec["files"]): void {
    for (const { path } of patterns ?? []) {
      this.footprint.add(normalizeFolder(path.replace(/[^/]*[*?[\\].*/s, "")));
    }
  }

  /** The paths that the patterns select, in their order. Exclusions always win. */
  async #select(
    paths: readonly string[],
    patterns: GitGeneratorSpec["files"],
    compile: CompilePattern,
  ): Promise<ReadonlySet<string>> {
    const included = new Set<string>();
    const excluded = new Set<string>();
    for (const { path: pattern, exclude } of patterns ?? []) {
      const matches = compile(pattern);
      for (const [index, path] of paths.entries()) {
        if (index % PATHS_PER_PAUSE === 0) await this.#commit.pause?.();
        if (matches(path)) (exclude === true ? excluded : included).add(path);
      }
    }
    return new Set(paths.filter((path) => included.has(path) && !excluded.has(path)));
  }

  async #readParameterFile(file: TreeEntry): Promise<readonly JsonObject[]> {
    if (file.kind !== "file") {
      throw new GeneratorError(
        `the file of parameters ${file.path} is a ${file.kind}`,
        "a regular file",
      );
    }
    const text = await this.#commit.readText(file);
    const content = (await readYamlAndPause(this.#commit, text, file.path)) ?? {};
    const items = isJsonList(content) ? content : [content];
    if (items.every(isJsonObject)) return items;
    throw new GeneratorError(
      `${file.path} holds no parameters`,
      "a mapping, or a list of mappings",
    );
  }

  #pathParameters(prefix: string, folder: string, filename?: string): Parameters {
    const basename = lastSegmentOf(folder);
    const names = {
      basename,
      basenameNormalized: normalizeName(basename),
      ...(filename !== undefined && { filename, filenameNormalized: normalizeName(filename) }),
    };
    const segments = folder.split("/");
    if (this.#usesGoTemplates) {
      const path = { ...names, path: folder, segments };
      return prefix === "" ? { path } : { [prefix]: { path } };
    }
    const key = prefix === "" ? "path" : `${prefix}.path`;
    return {
      [key]: folder,
      ...flatten({ [key]: names }),
      ...Object.fromEntries(segments.map((each, index) => [`${key}[${index}]`, each])),
    };
  }
}

type CompilePattern = (pattern: string) => (path: string) => boolean;

/** All folders, except hidden ones, which Argo CD skips. */
function listFolders(entries: readonly TreeEntry[]): readonly string[] {
  const folders = entries.map(({ path, kind }) => (kind === "submodule" ? path : folderOf(path)));
  return [...new Set([...new Set(folders)].flatMap((each) => [each, ...ancestorsOf(each)]))]
    .filter((each) => !isHidden(each))
    .toSorted();
}

function isHidden(path: string): boolean {
  return /(?:^|\/)\./.test(path);
}

/** Whether a pattern reaches below a folder, and no exclusion covers all that it could match there. */
function maySelectBelow(patterns: PathPatterns, folder: string): boolean {
  const depth = folder.split("/").length;
  const reaching = patterns.flatMap(({ path, exclude }) => {
    // A slash inside a class such as `[^/]` does not end a segment.
    const segments = path.match(/(?:\[[^[\]]*\]|[^/])+/g) ?? [];
    const reaches =
      segments.length > depth && compileFolderPattern(segments.slice(0, depth).join("/"))(folder);
    return reaches ? { rest: segments.slice(depth), isExcluded: exclude === true } : [];
  });
  const excludedDepths = reaching
    .filter(({ rest, isExcluded }) => isExcluded && rest.every((each) => each === "*"))
    .map(({ rest }) => rest.length);
  return reaching.some(
    ({ rest, isExcluded }) => !isExcluded && !excludedDepths.includes(rest.length),
  );
}

/** Matches like Go's `path.Match`: `*` does not match slashes. */
function compileFolderPattern(pattern: string): (path: string) => boolean {
  const glob = compileGlob(pattern, "[^/]");
  return (path) => glob.test(path);
}

/** Matches like a `git ls-files` pathspec, as Argo CD does by default: `*` also matches slashes. */
function compileFilePattern(pattern: string): (path: string) => boolean {
  const normalized = normalizeFolder(pattern);
  const glob = compileGlob(normalized.replaceAll("[!", "[^"), ".");
  return (path) => isWithin(path, normalized) || glob.test(path);
}

/** @param wildcardCharacter The regular expression for one character of a `*` or `?`. */
function compileGlob(pattern: string, wildcardCharacter: string): RegExp {
  const chunks = [""];
  for (const [token] of pattern.matchAll(/\\.|\[(?:\\.|[^\]\\])+\]|\*+|./gsu)) {
    if (token.startsWith("*")) chunks.push("");
    else chunks.push(`${chunks.pop()}${token === "?" ? wildcardCharacter : toExpression(token)}`);
  }
  try {
    return new RegExp(`^${joinWithStars(chunks, wildcardCharacter)}$`, "su");
  } catch {
    throw new GeneratorError(`the path ${JSON.stringify(pattern)} is invalid`, "a glob pattern");
  }
}

/**
 * Converts a glob character, escape or `[…]` class to a regular expression. An unclosed `[` becomes
 * `(`, so that compiling the expression fails.
 */
function toExpression(token: string): string {
  if (token === "[") return "(";
  const literal = token.startsWith("[") ? /\\(.)/gsu : /\\?(.)/gsu;
  return token.replaceAll(
    literal,
    (_, each: string) => `\\u{${each.codePointAt(0)?.toString(16)}}`,
  );
}
