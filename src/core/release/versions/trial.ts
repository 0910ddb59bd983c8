import type { RenderedContent } from "../../changes/content.ts";
import { listChangedChildren } from "../../children/declarations/newest-declarations.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { maskHashes } from "../../drift/adopt/built/hashes.ts";
import { stableBodyOf } from "../../manifests/inputs/generated/generated-fields.ts";
import { canonicalText } from "../../model/object/json.ts";
import {
  describeVersions,
  findWanted,
  listImages,
  listMoves,
  type Origin,
  type PinnedVersion,
  type VersionMove,
} from "./versions.ts";

interface StackRender {
  readonly config: StackConfig;
  readonly checkout: RenderedContent;
}

/** A stack at one commit, and the ancestors that declare it there. */
export interface RenderedTarget extends StackRender {
  /** From the top down. */
  readonly ancestors: readonly StackRender[];
  readonly versions: readonly PinnedVersion[];
}

/**
 * Whether an edit brings the target closer to the origin's versions, and changes nothing else. A chart may repeat a
 * version in a label or a name, and compute a checksum from it. What a new version of a chart renders is its own affair.
 */
export function isStepAhead(
  [before, after]: readonly [RenderedTarget, RenderedTarget],
  move: VersionMove,
  origin: Origin,
): boolean {
  const { kind } = move.from;
  const [a, b] = [before, after].map(({ versions }) => versions.filter((it) => it.kind === kind));
  if (a === undefined || b === undefined || countSteps(b, origin) >= countSteps(a, origin)) {
    return false;
  }
  const [kept, left] = [a, b].map((all) =>
    describeVersions(all.filter((each) => findWanted(each, origin) === undefined)),
  );
  const names = [...before.ancestors, before].map(({ config }) => config.name);
  return (
    kept === left &&
    (kind === "chart" || describeObjects(before, move) === describeObjects(after, move)) &&
    before.ancestors.length === after.ancestors.length &&
    before.ancestors.every((each, index) =>
      isOtherwiseSame(each, after.ancestors[index] ?? each, names[index + 1], move),
    )
  );
}

/** A tag and a digest may be in two places, so each counts. */
function countSteps(versions: readonly PinnedVersion[], origin: Origin): number {
  return listMoves(versions, origin).reduce(
    (sum, { from, to }) => sum + Number(from.tag !== to.tag) + Number(from.digest !== to.digest),
    0,
  );
}

/** An ancestor may have the child's values in a ConfigMap. */
function isOtherwiseSame(
  before: StackRender,
  after: StackRender,
  child: string | undefined,
  move: VersionMove,
): boolean {
  const [a, b] = [before.checkout.declarations, after.checkout.declarations];
  const [images, newImages] = [before, after].map(({ checkout }) =>
    describeVersions(listImages(checkout.desired.manifests)),
  );
  return (
    (a && b ? listChangedChildren(a, b) : []).every((name) => name === child) &&
    images === newImages &&
    describeObjects(before, move) === describeObjects(after, move)
  );
}

/** The objects as text, without the versions of the move and without hashes. */
function describeObjects({ checkout }: StackRender, { from, to }: VersionMove): string {
  const spellings = [from.tag, to.tag]
    .filter((tag) => tag !== "")
    .toSorted((a, b) => b.length - a.length)
    .map((tag) => `v?${tag.replace(/^v/, "").split(/[\W_]/).join("[\\W_]")}`);
  const pins = new RegExp([":?@?sha256:\\w+", ...spellings.map((it) => `:?${it}`)].join("|"), "g");
  return checkout.desired.manifests
    .map((each) => maskHashes(canonicalText(stableBodyOf(each)).replaceAll(pins, "")))
    .toSorted()
    .join("\n");
}
