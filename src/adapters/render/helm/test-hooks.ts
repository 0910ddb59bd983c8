import { PROFILES } from "../../../core/catalogue/profiles/profiles.ts";
import { hookEventsOf, isTestOnly } from "../../../core/manifests/hook-annotations.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { listDocuments } from "../../../core/manifests/yaml/parser.ts";
import { isJsonObject } from "../../../core/model/object/json.ts";
import { offload } from "../../../workers/pool.ts";
import { takeTurn } from "../../clock/system-clock.ts";

/**
 * Removes the hooks that are not tests. A release that was installed with `--no-hooks` can still be
 * tested, but that flag also removes the tests from the output of `helm template`.
 */
export async function withOnlyTestHooks(
  files: readonly RenderedFile[],
): Promise<readonly RenderedFile[]> {
  const results: RenderedFile[] = [];
  for (const file of files) {
    results.push(file.isChartCrd === true ? file : await filterFile(file));
  }
  return results;
}

async function filterFile(file: RenderedFile): Promise<RenderedFile> {
  const { text, pinnedTexts } = file;
  return {
    ...file,
    text: await withoutOtherHooks(text),
    ...(pinnedTexts && {
      pinnedTexts: [
        await withoutOtherHooks(pinnedTexts[0]),
        await withoutOtherHooks(pinnedTexts[1]),
      ],
    }),
  };
}

async function withoutOtherHooks(text: string): Promise<string> {
  const kept: string[] = [];
  for (const document of text.split(/^(?=---[ \t]*$)/m)) {
    if (!(await isOtherHook(document))) kept.push(document);
  }
  return kept.join("");
}

async function isOtherHook(document: string): Promise<boolean> {
  if (!document.includes("helm.sh/hook")) return false;
  await takeTurn();
  return (await offload(document.length, listDocuments, document)).some(
    ({ value }) =>
      isJsonObject(value) &&
      hookEventsOf(value, PROFILES.HelmRelease).length > 0 &&
      !isTestOnly(value, PROFILES.HelmRelease),
  );
}
