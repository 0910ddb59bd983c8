import type { HashInput } from "../inputs/generated/generated-fields.ts";
import type { ChartOrigin, SourceFile } from "../manifest.ts";
import { type ApiUse, USES_ANY_API } from "./api-use.ts";

/** Manifest text that a renderer produced. `path` is the file that messages point to. */
export interface RenderedFile extends SourceFile, ChartOrigin {
  /** The text depends on more than the commit: configuration, the cluster's version, a registry or a key. */
  readonly hasExternalInputs?: boolean;
  /**
   * The outputs of the chart with its random functions pinned to two sets of constants, unless both
   * equal `text`. They are never applied. What differs between them is random. A field that differs
   * only from `text` is random as a whole.
   */
  readonly pinnedTexts?: readonly [string, string];
  /** If the output has a generated hash: the chart's strings that it may be made from. */
  readonly hashInputs?: readonly HashInput[] | undefined;
  /** For a build with charts: the APIs that its whole output depends on. */
  readonly apiUse?: ApiUse;
  /** Whether the file at `path` is itself encrypted, so that all of its objects are sensitive. */
  readonly isEncrypted?: boolean;
  /** With `isChartCrd`: whether the file's objects other than CRDs are left out. */
  readonly skipsNonCrds?: boolean;
  /** The decrypted and looked-up secret values that went into the render, if there are any. */
  readonly secrets?: readonly string[];
  /** Those of `secrets` that also occur unencrypted in the files. */
  readonly unencryptedSecrets?: readonly string[];
  /** All of `secrets` come from the release's own Secrets, so checksums are not sensitive. */
  readonly areSecretsGenerated?: boolean;
}

/** Replaces a file's texts. Missing pinned texts count as equal to the one before. */
export function withTexts(
  original: RenderedFile,
  [text = "", low = text, high = low]: readonly string[],
): RenderedFile {
  const { pinnedTexts: _, ...file } = original;
  return { ...file, text, ...((low !== text || high !== text) && { pinnedTexts: [low, high] }) };
}

/** The APIs that the output of one build depends on. A build without output may have asked for any. */
export function apiUseOf([first]: readonly RenderedFile[]): ApiUse {
  return first?.apiUse ?? USES_ANY_API;
}
