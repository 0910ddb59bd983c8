import { describeToolObject, type ToolObject } from "../compat/tool.ts";
import { entryOf } from "../config/values/entries.ts";
import { withoutUnset } from "../config/values/settings.ts";
import { gitUrlOf } from "../manifests/render/published-chart.ts";
import { type JsonObject, listAt, objectAt, textAt } from "../model/object/json.ts";
import { copySource } from "./additions.ts";
import type { StackDraft } from "./draft.ts";
import { copyAsRoot, findApplier } from "./flux-roots.ts";
import { hostOf, selfSettingsOf } from "./needs.ts";

/** A live object of Flux, with the keys and notes that it converts to. */
export interface ConvertedObject extends StackDraft {
  readonly object: ToolObject;
  /** The sources that it names. */
  readonly sources: readonly ToolObject[];
}

/**
 * A stack whose only child is one HelmRelease. It reads the release from the folder of the Kustomization
 * that applies it, so that later commits are deployed. Without such a folder, it has a copy.
 *
 * @param folders The Kustomizations that have a Git source.
 * @returns the stack, or the reason why there is none.
 */
export function draftReleaseStack(
  release: ConvertedObject,
  folders: readonly ConvertedObject[],
  live: readonly JsonObject[],
): StackDraft | string {
  const { object, settings } = release;
  const applier = findApplier(object.body, live);
  const folder = folders.find((each) => each.object.body === applier);
  // A stack needs a repository even if it reads no file of it.
  const { path, ...repository } =
    [folder, release, ...folders]
      .map((each) => objectAt(each?.settings, "source"))
      .find((each) => textAt(each, "url") !== undefined) ?? {};
  if (repository["url"] === undefined) return "Flux has no Git repository, which a stack needs";
  const copied = release.sources.filter(
    ({ body }) => folder === undefined || findApplier(body, live) !== applier,
  );
  const sources = copied.map(({ id, body }) => [entryOf(id), copySource(body)] as const);
  if (sources.some(([, spec]) => spec === undefined)) return "its source contains credentials";
  const chartUrl = textAt(settings, "helm", "chart", "repository");
  const [gitUrl, account] = [textAt(settings, "source", "url"), textAt(settings, "serviceAccount")];
  const children = withoutUnset({
    from: ["flux"],
    allow: withoutUnset({
      repositories: gitUrl && [gitUrl],
      serviceAccounts: account && [account],
    }),
    sources: withoutUnset(Object.fromEntries(sources)),
    roots: folder ? [] : [copyAsRoot(object.body)],
  });
  const allowHosts = chartUrl && [hostOf(gitUrlOf(chartUrl) ?? chartUrl)];
  const source = withoutUnset({ ...repository, path: folder && path, allowHosts });
  const notes = [...(folder ? [] : [object]), ...copied]
    .filter(({ body }) => findApplier(body, live) !== undefined)
    .map(({ id }) => `later commits to ${describeToolObject(id)}, of which the stack has a copy`);
  return {
    settings: { ...selfSettingsOf(folder?.settings ?? {}), source, children },
    notes: [...notes, ...release.notes],
  };
}

/** Leaves the dependencies that are not imported with Flux, so that the release does not wait for them. */
export function withoutMissingDependencies(
  { settings, notes }: StackDraft,
  { id, body }: ToolObject,
  imported: ReadonlySet<string>,
): StackDraft {
  const exclude = listAt(body, "spec", "dependsOn")
    .map((each) => {
      const namespace = textAt(each, "namespace") ?? id.namespace;
      return entryOf({ ...id, namespace, name: textAt(each, "name") ?? "" });
    })
    .filter((entry) => !imported.has(entry));
  return {
    settings: {
      ...settings,
      children: withoutUnset({ ...objectAt(settings, "children"), exclude }),
    },
    notes: [...notes, ...exclude.map((each) => `dependsOn: ${each} is not imported`)],
  };
}
