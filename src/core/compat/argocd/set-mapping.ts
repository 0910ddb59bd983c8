import { PROFILES } from "../../catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { refuseEnvironments } from "../../config/environments/settings.ts";
import { repositoryOrFolderKey } from "../../config/values/git.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type Json, type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { checkFields } from "../fields.ts";
import { sourceKeysOf } from "../repositories.ts";
import { baseNameOf, toStackName } from "../stack-name.ts";
import { describeToolObject, type Mapping, type MappingContext, type ToolObject } from "../tool.ts";
import { APPLICATION_SET_FIELDS } from "./application-set/fields.ts";
import { listsPullRequests } from "./application-set/pull-requests.ts";
import { Diagnostics } from "./diagnostics.ts";
import { credentialsFor } from "./repository-access.ts";
import { argoAnnotationOf } from "./sync-policy.ts";
import { findPreviousWaveStacks } from "./waves.ts";

/**
 * A stack reads one commit, so a set has one for each repository and revision that its generators read.
 * Generators that read none belong to the first.
 */
export function splitSet(
  set: ToolObject,
): readonly { readonly name: string; readonly spec: JsonObject }[] {
  const spec = objectAt(set.body, "spec") ?? {};
  const first = keyOfSource(spec);
  const groups = Map.groupBy(
    listAt(spec, "generators"),
    (each) => keyOfSource({ generators: [each] }) ?? first,
  );
  if (groups.size < 2) return [{ name: toStackName(baseNameOf(set)), spec }];
  return [...groups.values()].map((generators, index) => ({
    name: toStackName(baseNameOf(set) + (index === 0 ? "" : `-${index + 1}`)),
    spec: { ...spec, generators },
  }));
}

/** The usual names of a default branch have one key, because one stack may read them all. */
function keyOfSource(spec: JsonObject): string | undefined {
  const source = findSource(spec);
  const revision = source?.revision
    .replace(/^refs\/heads\//, "")
    .replace(/^(?:main|master)$/, "HEAD");
  return source && `${repositoryOrFolderKey(source.url)} ${revision}`;
}

/**
 * Converts an ApplicationSet to a stack that reads the repository of its Git generators, with the
 * credentials of its template's project.
 */
export function mapApplicationSet(
  object: ToolObject,
  name: string,
  context: MappingContext,
): Mapping {
  const { spec = {} } = splitSet(object).find((each) => each.name === name) ?? {};
  const problems = checkNestedGenerators(object);
  if (problems.length > 0) return { type: "invalid", problems };
  const diagnostics = new Diagnostics(object.where, describeToolObject(object.id));
  const refusal =
    listAt(spec, "generators").some(listsPullRequests) && refuseEnvironments(context.parent);
  if (refusal) diagnostics.fail(refusal.what, refusal.expected);
  const project = textAt(spec, "template", "spec", "project") ?? "";
  const found = findSource(spec);
  const addCredentials = credentialsFor(project, context, diagnostics);
  const source = found && addCredentials(context.toSourceSettings(found), found.url);
  if (diagnostics.problems.length > 0) return { type: "invalid", problems: diagnostics.problems };
  const dependsOn = findPreviousWaveStacks(object, context);
  const policy = textAt(spec, "syncPolicy", "applicationsSync") || "sync";
  const mayDelete = ["sync", "create-delete"].includes(policy);
  const syncOptions = argoAnnotationOf(object.body, "sync-options");
  const keepsChildrenOnRemoval = /\b(?:Prune|Delete)=(?:false|confirm)\b/.test(syncOptions);
  return {
    type: "stack",
    spec: {
      source: { ...source, path: "." },
      applicationSet: { namespace: object.id.namespace, spec },
      ...(dependsOn.length > 0 && { dependsOn }),
      // This stack has no objects of its own, so it prunes only child stacks. Each Application's
      // finalizer decides whether that child's objects are deleted.
      prune: { enabled: mayDelete },
    },
    prunesOnRemoval: mayDelete && !keepsChildrenOnRemoval,
  };
}

/** Stands in for the settings of an ApplicationSet, which are not stored. Its generator always fails. */
export function failingSetOf({ kind, namespace }: ObjectId): JsonObject | undefined {
  const spec = { generators: [{ pullRequest: {} }] };
  return kind === "ApplicationSet" ? { namespace, spec } : undefined;
}

/** Whether a Git generator's `url` and `revision` are the ones that the ApplicationSet's stack reads. */
export function matchesGeneratorSource(stack: StackConfig, url: string, revision: string): boolean {
  const firstSource = findSource(stack.applicationSet?.spec);
  const isFirstSource =
    firstSource?.revision === revision &&
    repositoryOrFolderKey(firstSource.url) === repositoryOrFolderKey(url);
  // `sourceKeysOf` returns no keys for the stack's own repository and ref.
  return isFirstSource || Object.keys(sourceKeysOf({ url, revision }, stack)).length === 0;
}

/** The repository of a Git generator whose revision is a pull request's branch or commit. */
export function findUrlReadAtPullRequest(spec: JsonObject): string | undefined {
  const entry = listAt(spec, "generators")
    .flatMap(nestedGeneratorsOf)
    .find((each) =>
      /^\{\{-?\s*\.?(?:head_sha|branch)\s*-?\}\}$/.test(textAt(each, "git", "revision") ?? ""),
    );
  return textAt(entry, "git", "repoURL");
}

/** The repository and revision of the first Git generator that has no `{{…}}` in either. */
function findSource(
  spec: JsonObject | undefined,
): { readonly url: string; readonly revision: string } | undefined {
  return listAt(spec, "generators")
    .flatMap((entry) => [entry, ...nestedGeneratorsOf(entry)])
    .map((entry) => ({
      url: textAt(entry, "git", "repoURL") ?? "",
      revision: textAt(entry, "git", "revision") || PROFILES.Application.defaultRef,
    }))
    .find(({ url, revision }) => url !== "" && !(url + revision).includes("{{"));
}

function nestedGeneratorsOf(entry: Json): readonly Json[] {
  return ["matrix", "merge"]
    .flatMap((kind) => listAt(entry, kind, "generators"))
    .flatMap((each) => [each, ...nestedGeneratorsOf(each)]);
}

/** Checks the fields of nested generators, which the field table alone accepts unchecked. */
function checkNestedGenerators({ id, body, where }: ToolObject): readonly Problem[] {
  const generators = listAt(body, "spec", "generators").flatMap(nestedGeneratorsOf);
  return checkFields(id.kind, { spec: { generators } }, APPLICATION_SET_FIELDS).map(
    ({ steps, status, note }) => {
      const field = steps
        .filter((step) => typeof step === "string")
        .slice(2)
        .join(".");
      const verdict = status === "unknown" ? "is unknown" : `is not supported: ${note}`;
      const what = `${field} in a nested generator of ${describeToolObject(id)} ${verdict}`;
      return {
        where,
        what,
        expected: "the fields of a git, list, clusters, pullRequest, matrix or merge generator",
      };
    },
  );
}
