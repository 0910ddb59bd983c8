import { parseImage } from "../../drift/adopt/built/render-comparison.ts";
import type { ParsedManifest } from "../../manifests/manifest.ts";
import type { PublishedChart } from "../../manifests/render/settings.ts";
import { parseShortYaml } from "../../manifests/yaml/parser.ts";
import { type Json, listAt, membersOf, type PathSegment, textAt } from "../../model/object/json.ts";
import { compareLooseVersions, parseLooseVersion } from "../../model/versions/version.ts";

/** A missing tag or digest is the empty string. */
export interface Pin {
  readonly tag: string;
  readonly digest: string;
}

/** One use of an image or a chart in a stack. */
export interface PinnedVersion extends Pin {
  readonly kind: "image" | "chart";
  /** An image's name is without its registry, because each environment may have its own. */
  readonly name: string;
  /** On Docker Hub, another path is another publisher's image. */
  readonly isOnHub?: boolean;
  /** For an image of the origin: no pod has run it. */
  readonly isUntested?: boolean;
  /** For an image: its field, and the name of its container. */
  readonly field?: {
    readonly object: ParsedManifest;
    readonly steps: readonly PathSegment[];
    readonly container: string;
  };
}

/** A version of the target, and what it should become. */
export interface VersionMove {
  readonly from: PinnedVersion;
  readonly to: Pin;
}

const EXACT_VERSION = /^v?\d+\.\d+\.\d+[\w.+-]*$/;

export function listImages(manifests: readonly ParsedManifest[]): readonly PinnedVersion[] {
  return manifests.flatMap((object) =>
    object.id.kind === "CustomResourceDefinition" ? [] : findImages(object, object.body, []),
  );
}

function findImages(
  object: ParsedManifest,
  value: Json,
  steps: readonly PathSegment[],
): PinnedVersion[] {
  return [...membersOf(value)].flatMap(([step, member]) => {
    if (step !== "image" || typeof member !== "string") {
      return findImages(object, member, [...steps, step]);
    }
    const { name, ...pin } = parseImage(member);
    const field = { object, steps: [...steps, step], container: textAt(value, "name") ?? "" };
    return { kind: "image", ...splitRegistry(name), ...pin, field };
  });
}

/** @see https://github.com/distribution/reference/blob/main/normalize.go */
function splitRegistry(text: string): Pick<PinnedVersion, "name" | "isOnHub"> {
  const [prefix = ""] = /^(?:[^/]*[.:][^/]*|localhost)\//.exec(text) ?? [];
  const name = text.slice(prefix.length).replace(/^library\//, "");
  return { name, isOnHub: ["", "docker.io/", "index.docker.io/"].includes(prefix) };
}

/**
 * A range is no version: a stack that has one chooses for itself.
 * @param buildTexts Those of the stack's kustomizations and `Chart.yaml` files, which may name further charts.
 */
export function listCharts(
  chart: Pick<PublishedChart, "name" | "version"> | undefined,
  buildTexts: readonly string[],
): readonly PinnedVersion[] {
  const named = buildTexts
    .map((text) => parseShortYaml(text, 1)[0]?.value ?? null)
    .flatMap((root) => [...listAt(root, "dependencies"), ...listAt(root, "helmCharts")])
    .map((each) => ({ name: textAt(each, "name") ?? "", version: textAt(each, "version") ?? "" }));
  return [...(chart ? [chart] : []), ...named].flatMap(({ name, version }) => {
    const [tag = "", digest = ""] = version.split("@");
    return EXACT_VERSION.test(tag) ? { kind: "chart", name, tag, digest } : [];
  });
}

export function pinText({ digest, tag }: Pin): string {
  return digest === "" ? tag : `${tag}@${digest}`;
}

/** The same for all lists with these versions, wherever and however often each is used. */
export function describeVersions(versions: readonly PinnedVersion[]): string {
  const texts = versions.map((each) => `${each.kind} ${each.name} ${pinText(each)}`);
  return [...new Set(texts)].toSorted().join("\n");
}

/** What the promoting stack has. */
export interface Origin {
  readonly proved: readonly PinnedVersion[];
  /** Those of its newest commit. */
  readonly newest: readonly PinnedVersion[];
  /** See `listKept`. */
  readonly kept?: readonly PinnedVersion[];
}

/**
 * What one of the target's versions should be. `undefined` leaves it alone: the origin does not use it, uses several
 * that cannot be told apart, or names none, as with `latest`. So does one that is as new as the origin's newest commit,
 * which happens if both share a base.
 */
export function findWanted(
  version: PinnedVersion,
  { kept = [], newest, proved }: Origin,
): Pin | undefined {
  const [wanted, next] = [findCounterpart(version, proved), findCounterpart(version, newest)];
  if (wanted === undefined || wanted.isUntested === true) return undefined;
  if (wanted.digest === "" && ["", "latest"].includes(wanted.tag)) return undefined;
  const isAhead = next && pinText(next) !== pinText(wanted) && pinText(next) === pinText(version);
  return isAhead || kept.some((each) => isSameVersion(each, version)) ? undefined : wanted;
}

/**
 * The versions at which the target runs an image only in further workloads, beside the one that is like the origin's.
 * Someone has chosen them, so they stay.
 */
export function listKept(
  target: readonly PinnedVersion[],
  { proved }: Origin,
): readonly PinnedVersion[] {
  function likenessOf(version: PinnedVersion): number {
    const uses = target.filter((each) => isSameVersion(each, version));
    return Math.max(
      ...uses.map((each) => listSimilar(each, proved).findLastIndex(({ length }) => length > 0)),
    );
  }
  const ranked = target.map((version) => ({ version, likeness: likenessOf(version) }));
  return ranked.flatMap(({ likeness, version }) =>
    ranked.some((it) => it.version.name === version.name && it.likeness > likeness) ? version : [],
  );
}

/** The origin's images and charts that the target does not use. */
export function listAbsent(
  target: readonly PinnedVersion[],
  { proved }: Origin,
): readonly string[] {
  const used = new Set(target.flatMap((each) => listSimilar(each, proved)[0] ?? []));
  const texts = proved.flatMap((each) => (used.has(each) ? [] : `${each.kind} ${each.name}`));
  return [...new Set(texts)].map((text) => `${text}, which the target does not use`);
}

/** The origin's images that the target lacks only because they have not run. */
export function listUntested(
  target: readonly PinnedVersion[],
  { proved }: Origin,
): readonly string[] {
  const texts = target.flatMap((each) => {
    const found = findCounterpart(each, proved);
    const isLeftOut = found?.isUntested === true && pinText(found) !== pinText(each);
    return isLeftOut ? `image ${found.name} ${pinText(found)}, which no pod has run` : [];
  });
  return [...new Set(texts)];
}

/** Marks the images that only idle objects use. */
export function markUntested(
  versions: readonly PinnedVersion[],
  idle: ReadonlySet<PinnedVersion>,
): readonly PinnedVersion[] {
  const running = versions.filter((each) => !idle.has(each));
  return versions.map((each) =>
    running.some((it) => isSameVersion(it, each)) ? each : { ...each, isUntested: true },
  );
}

function isSameVersion(a: PinnedVersion, b: PinnedVersion): boolean {
  return a.kind === b.kind && a.name === b.name && pinText(a) === pinText(b);
}

/** The uses of the same image or chart; those of them in a container of the same name; and those also in such an object. */
function listSimilar(
  version: PinnedVersion,
  others: readonly PinnedVersion[],
): readonly (readonly PinnedVersion[])[] {
  const { field, kind, name } = version;
  const sameName = others.filter((each) => each.kind === kind && each.name === name);
  const same = sameName.length > 0 ? sameName : others.filter((each) => isCopyOf(version, each));
  const sameContainer = same.filter((each) => each.field?.container === field?.container);
  const sameObject = sameContainer.filter(
    (it) => it.field?.object.id.name === field?.object.id.name,
  );
  return [same, sameContainer, sameObject];
}

/** A mirror, or each environment's own project, changes an image's path up to its last part. */
function isCopyOf(a: PinnedVersion, b: PinnedVersion): boolean {
  return (
    a.field !== undefined &&
    a.field.container === b.field?.container &&
    a.name.split("/").at(-1) === b.name.split("/").at(-1) &&
    !(a.isOnHub === true && b.isOnHub === true)
  );
}

function findCounterpart(
  version: PinnedVersion,
  others: readonly PinnedVersion[],
): PinnedVersion | undefined {
  const [found] =
    listSimilar(version, others).find((it) => new Set(it.map(pinText)).size === 1) ?? [];
  // The agent adds a digest to a chart that it verifies.
  const dropsDigest = version.kind === "chart" && version.digest === "";
  return found && { ...found, digest: dropsDigest ? "" : found.digest };
}

/** Charts come first, because another version of a chart may bring other images. */
export function listMoves(
  target: readonly PinnedVersion[],
  origin: Origin,
): readonly VersionMove[] {
  return target
    .flatMap((from) => {
      const to = findWanted(from, origin);
      return to === undefined || pinText(to) === pinText(from) ? [] : { from, to };
    })
    .toSorted((a, b) => a.from.kind.localeCompare(b.from.kind));
}

/** A line for each version that differs between two renders, such as `image shop/web: 1.0.0 → 1.1.0`. */
export function describeChanges(
  before: readonly PinnedVersion[],
  after: readonly PinnedVersion[],
): readonly string[] {
  const moves = listMoves(before, { proved: after, newest: [] });
  return [...new Set(moves.map(describeMove))];
}

export function describeMove({ from, to }: VersionMove): string {
  const [a, b] = [from, to].map(({ tag }) => parseLooseVersion(tag));
  const note = a && b && compareLooseVersions(a, b) > 0 ? " (a downgrade)" : "";
  return `${from.kind} ${from.name}: ${pinText(from) || "latest"} → ${pinText(to)}${note}`;
}
