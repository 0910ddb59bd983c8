import { countText, listText } from "../../core/model/base/text.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { isBatch } from "../../core/report/status/pod-count.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { type ElementContent, joinWithSpaces } from "../html/node.ts";
import { html } from "../html/tags.ts";

const LINES_MAX = 3;
const NAMES_MAX = 6;

/** A version or a change of version, such as `1.4.0 → 1.5.0`. */
interface StackVersion {
  readonly text: string;
  /** The workloads that have it. Empty if all have. */
  readonly names: readonly string[];
}

/**
 * The versions that a stack runs. Failing ones come first, then changing ones, and then those of
 * the last tier, which is usually the application rather than its database.
 */
export function listVersions({ status }: PageStack): readonly StackVersion[] {
  if (status.notEnforcing !== undefined) return [];
  const workloads = status.objects
    .filter((each) => (each.version.declared ?? each.version.running[0]) && !isBatch(each))
    .toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || b.tier - a.tier);
  const byVersion = Map.groupBy(workloads, describeChange);
  const nameOf = createShortNamer(workloads);
  return [...byVersion].map(([text, objects]) => ({
    text,
    names: byVersion.size === 1 ? [] : objects.map(nameOf),
  }));
}

/** Names an object by the least that tells it from the others: `web`, `Kibana main` or `shop/web`. */
function createShortNamer(objects: readonly ObjectStatus[]): (object: ObjectStatus) => string {
  const byName = Map.groupBy(objects, ({ id }) => parseObjectId(id)?.name ?? id);
  return ({ id }) => {
    const { kind = "", name = id, namespace = "" } = parseObjectId(id) ?? {};
    const namesakes = byName.get(name) ?? [];
    if (namesakes.length === 1) return name;
    const isKindShared = namesakes.some(
      (each) => each.id !== id && parseObjectId(each.id)?.kind === kind,
    );
    return isKindShared ? `${namespace}/${name}` : `${kind} ${name}`;
  };
}

function urgencyOf(object: ObjectStatus): number {
  return object.phase === "Stalled" || object.cause !== undefined ? 2 : Number(isChanging(object));
}

/** The most urgent version with one of its workloads: `api 1.4.0 → 1.5.0`. */
export function nameFirstVersion(stack: PageStack): string {
  const [version] = listVersions(stack);
  return [version?.names[0], version?.text].filter(Boolean).join(" ");
}

/** One line for each of the first versions. The style sheet cuts off the names that do not fit. */
export function renderVersions(stack: PageStack): ElementContent {
  const versions = listVersions(stack);
  if (versions.length <= 1) return versions[0]?.text;
  const shownCount = versions.length > LINES_MAX ? LINES_MAX - 1 : LINES_MAX;
  const omitted = versions.slice(shownCount);
  return [
    versions
      .slice(0, shownCount)
      .map((each) =>
        html.div(
          { class: "version", title: describeWithNames(each) },
          joinWithSpaces(html.span(each.text), html.small(listText(each.names, NAMES_MAX))),
        ),
      ),
    omitted.length > 0 &&
      html.small(
        { title: omitted.map(describeWithNames).join("\n") },
        `and ${countText(omitted.length, "more version")}`,
      ),
  ];
}

function describeWithNames({ names, text }: StackVersion): string {
  return `${text}: ${listText(names, NAMES_MAX)}`;
}

function isChanging({ version: { declared, running } }: ObjectStatus): boolean {
  return declared !== null && (running.length === 0 || running.some((each) => each !== declared));
}

export function describeChange(object: ObjectStatus): string {
  const { declared, running } = object.version;
  const others = running.filter((each) => each !== declared).map(shorten);
  if (declared === null) return others.join(", ");
  // Some kinds report no running version, even when they are ready.
  const isFirst = running.length === 0 && object.appliedRevision === "";
  if (others.length === 0 && !isFirst) return shorten(declared);
  return `${others.join(", ") || "none"} → ${shorten(declared)}`;
}

/** Cuts a digest or a commit id down to its first twelve digits. */
function shorten(version: string): string {
  return version.replace(/([\da-f]{12})[\da-f]{20,}/, "$1…");
}

/** `2/3`, for the ready pods of a stack's workloads. Nothing if it has none, or they are unknown. */
export function renderPodCount({ status }: PageStack): ElementContent {
  if (status.pods === undefined || status.notEnforcing !== undefined) return undefined;
  const { ready, total } = status.pods;
  const attributes = { class: "pod-count", "data-tone": ready === total ? undefined : "held" };
  return html.span(attributes, `${ready}/${total}`);
}
