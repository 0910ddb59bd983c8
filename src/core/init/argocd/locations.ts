// Where the Applications and ApplicationSets of an Argo CD read from.

import { isOci, isPublishedChart, sourcesOf } from "../../compat/argocd/sources.ts";
import { splitAddress } from "../../config/values/git.ts";
import { isWithin, normalizeFolder } from "../../manifests/files/source-tree.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  membersOf,
  objectAt,
  textAt,
  textsAt,
} from "../../model/object/json.ts";
import type { LiveApplication } from "./installation.ts";

/** The Git repositories that an object names, with their revisions. A template is not a name. */
export function listRepositories({
  body,
}: LiveApplication): readonly { readonly url: string; readonly revision: string }[] {
  return collectSources(body["spec"])
    .filter((each) => !isPublishedChart(each) && !isOci(each))
    .map((each) => ({
      url: splitAddress(textAt(each, "repoURL") ?? "").url,
      revision: textAt(each, "targetRevision") || textAt(each, "revision") || "HEAD",
    }))
    .filter(({ url }) => !url.includes("{{"));
}

/** The sources and Git generators. Helm values may have a `repoURL` too, but are neither. */
function collectSources(value: Json | undefined): readonly JsonObject[] {
  if (isJsonObject(value) && textAt(value, "repoURL")) return [value];
  return membersOf(value).flatMap(([, each]) => collectSources(each));
}

export function findMostCommon(texts: readonly string[]): string | undefined {
  return [...Map.groupBy(texts, (each) => each)].toSorted(
    ([, a], [, b]) => b.length - a.length,
  )[0]?.[0];
}

/** Whether an Application applies the folder, or reads `$values` from it. */
export function readsFolder({ id, body }: LiveApplication, folder: string): boolean {
  if (id.kind !== "Application") return false;
  return sourcesOf(body).some((source) => {
    const path = textAt(source, "path");
    const valuesFiles = textsAt(source, "helm", "valueFiles").flatMap(
      (each) => /^\$[^/]+\/(.*)/.exec(each)?.[1] ?? [],
    );
    return (
      (path !== undefined && !isPublishedChart(source) && normalizeFolder(path) === folder) ||
      valuesFiles.some((each) => isWithin(normalizeFolder(each), folder) && folder !== ".")
    );
  });
}

/** Whether an object has a URL with a password, or a token as its user name. */
export function hasCredentials({ body }: LiveApplication): boolean {
  return collectSources(objectAt(body, "spec")).some((each) =>
    /^https?:\/\/[^/]*@/i.test(splitAddress(textAt(each, "repoURL") ?? "").url),
  );
}
