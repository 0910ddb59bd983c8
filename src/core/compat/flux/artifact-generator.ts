// Source: internal/builder/builder.go in github.com/fluxcd/source-watcher.

import {
  folderOf,
  isWithin,
  lastSegmentOf,
  normalizeFolder,
} from "../../manifests/files/source-tree.ts";
import type { Parsed } from "../../model/base/problem.ts";
import { listAt, textAt } from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import type { ToolObject } from "../tool.ts";
import { refuse } from "./keys.ts";
import { GROUPS } from "./names.ts";
import { ARTIFACT_GENERATOR_SPEC, readSpec, type TypedReference } from "./specs.ts";

/** A rule that copies a whole folder or file of a source to a path of the artifact. */
interface Copy {
  readonly alias: string;
  readonly from: string;
  readonly to: string;
}

/** The ExternalArtifacts that an ArtifactGenerator creates. */
export function generatedIdsOf({ id, body }: ToolObject): readonly ObjectId[] {
  if (id.kind !== "ArtifactGenerator") return [];
  return listAt(body, "spec", "artifacts").flatMap((each) => {
    const [name, namespace] = [textAt(each, "name"), textAt(each, "namespace") || id.namespace];
    return name === undefined
      ? []
      : { group: GROUPS.source, kind: "ExternalArtifact", namespace, name };
  });
}

/**
 * Maps a folder of an ArtifactGenerator's artifact back to its GitRepository and path. This works only
 * if the copied folders keep their positions relative to each other, because a file in one may refer to
 * a file in another.
 */
export function findGitOrigin(
  generator: ToolObject,
  { name: artifact, namespace: artifactNamespace }: ObjectId,
  path: string,
): Parsed<{ readonly reference: TypedReference; readonly path: string }> {
  const spec = readSpec(generator, ARTIFACT_GENERATOR_SPEC);
  if (!spec.ok) return spec;
  const rules =
    spec.value.artifacts.find(
      ({ name, namespace = generator.id.namespace }) =>
        name === artifact && namespace === artifactNamespace,
    )?.copy ?? [];
  const copies = rules.flatMap(({ from, to }) => parseCopy(from, to) ?? []);
  const reference = spec.value.sources.find(({ alias }) => alias === copies[0]?.alias);
  if (
    copies.length < rules.length ||
    new Set(copies.map((each) => withoutSharedSuffix(each))).size > 1 ||
    reference?.kind !== "GitRepository"
  ) {
    return refuse(
      generator,
      `builds the artifact ${artifact} in a way that is not supported`,
      "copies of whole folders of one GitRepository, which keep their places relative to each other",
    );
  }
  const copy = copies.find(({ to }) => isWithin(path, to));
  if (copy === undefined) {
    // `path` is in no copied folder. Flux searches it recursively, so if it contains exactly one
    // copied folder, reading that folder gives the same result.
    const [only, second] = copies.filter(({ to }) => isWithin(to, path));
    if (only !== undefined && second === undefined) {
      return { ok: true, value: { reference, path: only.from } };
    }
    const what = `copies no single folder to ${path} in the artifact ${artifact}`;
    return refuse(generator, what, "a path inside one of the copied folders");
  }
  const rest = copy.to === "." ? path : path.slice(copy.to.length);
  return { ok: true, value: { reference, path: normalizeFolder(`${copy.from}/${rest}`) } };
}

/** As with `cp -r`, `folder/**` copies a folder's content, and `folder/` the folder itself. */
function parseCopy(source: string, destination: string): Copy | undefined {
  const [, alias, path = "", glob] = /^@([^/]+)\/([^*?[\]{}]*?)((?<=\/)\*\*)?$/.exec(source) ?? [];
  const [, target] = /^@artifact\/(.*)$/.exec(destination) ?? [];
  if (alias === undefined || target === undefined) return undefined;
  const from = normalizeFolder(path);
  if (glob !== undefined) return { alias, from, to: normalizeFolder(target) };
  // If neither path ends in a slash, the result depends on whether the source is a file.
  if (!source.endsWith("/") && !destination.endsWith("/")) return undefined;
  return { alias, from, to: normalizeFolder(`${target}/${lastSegmentOf(from)}`) };
}

/**
 * The copy rule without the trailing segments that `from` and `to` share. Two rules with the same
 * result keep their folders' relative positions.
 */
function withoutSharedSuffix({ alias, from, to }: Copy): string {
  return from !== "." && lastSegmentOf(from) === lastSegmentOf(to)
    ? withoutSharedSuffix({ alias, from: folderOf(from), to: folderOf(to) })
    : JSON.stringify([alias, from, to]);
}
