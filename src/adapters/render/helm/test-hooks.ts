import { PROFILES } from "../../../core/catalogue/profiles/profiles.ts";
import { hookEventsOf, isTestOnly } from "../../../core/manifests/hook-annotations.ts";
import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { listDocumentsInSteps } from "../../../core/manifests/yaml/parser.ts";
import { finishAsync, type Steps } from "../../../core/manifests/yaml/steps.ts";
import { isJsonObject } from "../../../core/model/object/json.ts";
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
    results.push(file.isChartCrd === true ? file : await finishAsync(filterFile(file), takeTurn));
  }
  return results;
}

function* filterFile(file: RenderedFile): Steps<RenderedFile> {
  const { text, pinnedTexts } = file;
  return {
    ...file,
    text: yield* withoutOtherHooks(text),
    ...(pinnedTexts && {
      pinnedTexts: [
        yield* withoutOtherHooks(pinnedTexts[0]),
        yield* withoutOtherHooks(pinnedTexts[1]),
      ],
    }),
  };
}

function* withoutOtherHooks(text: string): Steps<string> {
  const kept: string[] = [];
  for (const document of text.split(/^(?=---[ \t]*$)/m)) {
    if (!(yield* isOtherHook(document))) kept.push(document);
  }
  return kept.join("");
}

function* isOtherHook(document: string): Steps<boolean> {
  if (!document.includes("helm.sh/hook")) return false;
  yield;
  return (yield* listDocumentsInSteps(document)).some(
    ({ value }) =>
      isJsonObject(value) &&
      hookEventsOf(value, PROFILES.HelmRelease).length > 0 &&
      !isTestOnly(value, PROFILES.HelmRelease),
  );
}
