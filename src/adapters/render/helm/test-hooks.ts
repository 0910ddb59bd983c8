import { PROFILES } from "../../../core/catalogue/profiles/profiles.ts";
import { hookEventsOf, isTestOnly } from "../../../core/manifests/hook-annotations.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { parseYaml } from "../../../core/manifests/yaml/parser.ts";
import { isJsonObject } from "../../../core/model/object/json.ts";

/**
 * Removes the hooks that are not tests. A release that was installed with `--no-hooks` can still be
 * tested, but that flag also removes the tests from the output of `helm template`.
 */
export function withOnlyTestHooks(file: RenderedFile): RenderedFile {
  if (file.isChartCrd === true) return file;
  const { text, pinnedTexts } = file;
  return {
    ...file,
    text: withoutOtherHooks(text),
    ...(pinnedTexts && {
      pinnedTexts: [withoutOtherHooks(pinnedTexts[0]), withoutOtherHooks(pinnedTexts[1])],
    }),
  };
}

function withoutOtherHooks(text: string): string {
  return text
    .split(/^(?=---[ \t]*$)/m)
    .filter((document) => !isOtherHook(document))
    .join("");
}

function isOtherHook(document: string): boolean {
  if (!document.includes("helm.sh/hook")) return false;
  return [...parseYaml(document)].some(
    ({ value }) =>
      isJsonObject(value) &&
      hookEventsOf(value, PROFILES.HelmRelease).length > 0 &&
      !isTestOnly(value, PROFILES.HelmRelease),
  );
}
