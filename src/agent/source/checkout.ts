import type { Parsed, Problem } from "../../core/base/problem.ts";
import type { Association } from "../../core/graph/associations/catalogue.ts";
import type { VersionPaths } from "../../core/graph/declared-version.ts";
import { buildGraph } from "../../core/graph/graph.ts";
import { type Digests, withDigest } from "../../core/inputs/render-digest.ts";
import { describeGenerated, withoutIdentities } from "../../core/inputs/rendering.ts";
import { SecretValues } from "../../core/inputs/secret-values.ts";
import type { Variables } from "../../core/inputs/variables/substitution.ts";
import { findNamedFileProblems } from "../../core/manifest/files/unread-input.ts";
import type {
  FileContent,
  LeftOut,
  Lint,
  Manifest,
  ParsedFile,
  ScopeOf,
  WrittenManifest,
} from "../../core/manifest/manifest.ts";
import { assembleManifests } from "../../core/manifest/parsing/assembly.ts";
import { kindKey, type ObjectKey } from "../../core/object/object-id.ts";
import type { Desired } from "../../core/plan/model/look.ts";
import type { PodTemplates } from "../../core/references/pod-specs.ts";
import type { RenderedFile } from "../../core/render/rendered-file.ts";
import { selectSource } from "../render/files.ts";
import { type RenderOptions, renderFiles } from "../render/outputs.ts";
import { parseRendered } from "../render/parsing.ts";

/** Problems told of one revision; a person mends the first ones first. */
const PROBLEMS_MAX = 200;

export interface CheckOutOptions extends RenderOptions {
  /** The stack's folder; `.` for the repository's root. */
  readonly path: string;
  readonly reportsPath: string;
  readonly associations: readonly Association[];
  /** Where kinds say their version. */
  readonly versionPaths: VersionPaths;
  /** Where custom kinds have a pod template. */
  readonly templates?: PodTemplates;
  readonly ownObjects: ReadonlySet<ObjectKey>;
  /** Or why they cannot be read. */
  readonly variables?: Parsed<Variables | undefined>;
  /** Absent when the result will not be applied. */
  readonly digests?: (needsKey: boolean) => Promise<Digests>;
  /** Receives the secret values that went into the manifests. */
  readonly onSecrets?: (secrets: readonly string[]) => void;
  /** What the cluster knows of the kinds that the revision uses. */
  readonly findScopes: (written: readonly WrittenManifest[]) => Promise<ScopeOf>;
}

export interface CheckedOut {
  readonly desired: Desired;
  readonly lints: readonly Lint[];
  /** Files that hold no Kubernetes object, sorted by place. */
  readonly leftOut: readonly LeftOut[];
  /** Kinds of which nobody knows whether they live in a namespace; they were taken as namespaced. */
  readonly unknownKinds: readonly GroupKind[];
}

export type CheckOut =
  | { readonly ok: true; readonly value: CheckedOut }
  | {
      readonly ok: false;
      readonly problems: readonly Problem[];
      readonly leftOut: readonly LeftOut[];
      /** When to try again, if a problem may go away without a new commit. */
      readonly retryAtMs?: number | undefined;
    };

export interface GroupKind {
  readonly group: string;
  readonly kind: string;
}

/**
 * Reads what Git says at one commit: tree → files → manifests → graph. Blobs that were parsed before are not read again.
 *
 * @returns all problems of the revision at once when it has any: then nothing of it may be applied. They include what is
 * wrong with the order, which in a revision without other problems concerns single objects only.
 * @throws {SourceError} when the repository does not give the commit out.
 */
export async function checkOut(commit: string, options: CheckOutOptions): Promise<CheckOut> {
  if (options.variables?.ok === false) return { ...options.variables, leftOut: [] };
  const variables = options.variables?.value;
  const markers = options.renderers.flatMap((renderer) => renderer.markers);
  const selected = await selectSource(commit, { ...options, markers });
  const rendered = await renderFiles(commit, [...selected.plain, ...selected.builds], options);
  const parsed: ParsedFile[] = [];
  for (const file of rendered.files) {
    parsed.push(await parseRendered(file, options.cache, variables));
  }
  const content = joinContent(parsed);
  // A broken symlink in a chart is found by both the selection and the renderer.
  const reported = new Set(rendered.problems.map(({ where }) => where));
  const result = await assemble(
    commit,
    {
      ...content,
      leftOut: [...selected.unread, ...content.leftOut],
      problems: [
        ...selected.problems.filter(({ where }) => !reported.has(where)),
        ...rendered.problems,
        ...content.problems,
        ...findNamedFileProblems(options.path, content.leftOut),
      ],
    },
    options,
  );
  const secrets = withoutIdentities(secretsOf(rendered.files, variables), content.manifests);
  options.onSecrets?.(secrets);
  const mask = new SecretValues(secrets);
  if (!result.ok) return mask.maskMessages({ ...result, retryAtMs: rendered.retryAtMs });
  const { desired, ...remarks } = result.value;
  const refused = new Map(mask.maskMessages([...desired.graph.refused]));
  const manifests = await withDigests(desired.manifests, options);
  return {
    ok: true,
    value: {
      ...mask.maskMessages(remarks),
      desired: { ...desired, manifests, graph: { ...desired.graph, refused } },
    },
  };
}

function secretsOf(
  files: readonly RenderedFile[],
  variables: Variables | undefined,
): readonly string[] {
  const fromVariables =
    variables?.secretNames.flatMap((name) => variables.values[name] ?? []) ?? [];
  return [...new Set([...files.flatMap(({ secrets = [] }) => secrets), ...fromVariables])];
}

async function withDigests(
  manifests: readonly Manifest[],
  options: CheckOutOptions,
): Promise<readonly Manifest[]> {
  const digests = await options.digests?.(
    manifests.some(({ rendering }) => rendering?.isSensitive === true),
  );
  return digests === undefined ? manifests : manifests.map((each) => withDigest(each, digests));
}

/** With problems, what can be read is still looked through, so that nobody has to come back for the next ones. */
async function assemble(
  commit: string,
  content: JoinedContent,
  options: CheckOutOptions,
): Promise<CheckOut> {
  const { manifests: written, leftOut } = content;
  const { findScopes, defaultNamespace, ownObjects } = options;
  const scopeOf = await findScopes(written);
  const assembled = assembleManifests(written, { defaultNamespace, scopeOf, ownObjects });
  const manifests = assembled.ok ? assembled.value.manifests : assembled.rest;
  const isPartial = content.problems.length > 0;
  const graph = buildGraph({ ...options, manifests, scopeOf, isPartial });
  if (!assembled.ok || isPartial) {
    const problems = [
      ...content.problems,
      ...(assembled.ok ? [] : assembled.problems),
      ...[...graph.refused.values()].flat(),
    ];
    return { ok: false, problems: problems.slice(0, PROBLEMS_MAX), leftOut };
  }
  const lints = [
    ...manifests.flatMap(describeGenerated),
    ...content.lints,
    ...assembled.value.lints,
    ...graph.lints,
  ];
  const unknownKinds = kindsOf(written).filter((kind) => scopeOf(kind) === undefined);
  const desired = { revision: commit, manifests, graph, skipped: assembled.value.skipped };
  return { ok: true, value: { desired, lints, leftOut, unknownKinds } };
}

/** The distinct kinds of manifests, for asking the cluster once for each. */
export function kindsOf(written: readonly WrittenManifest[]): readonly GroupKind[] {
  return [...new Map(written.map(({ id }) => [kindKey(id), id] as const)).values()];
}

/** What the files say together, with what is wrong in them. */
interface JoinedContent extends FileContent {
  readonly problems: readonly Problem[];
}

function joinContent(files: readonly ParsedFile[]): JoinedContent {
  const contents = files.flatMap((each) => (each.ok ? [each.value] : []));
  return {
    problems: files.flatMap((each) => (each.ok ? [] : each.problems)),
    manifests: files.flatMap((each) => (each.ok ? each.value.manifests : each.rest)),
    lints: contents.flatMap((each) => each.lints),
    leftOut: contents.flatMap((each) => each.leftOut),
  };
}
