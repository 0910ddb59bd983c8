import type { ObjectStatus } from "../../core/report/documents/status-document.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { isBatch } from "../../core/report/status/pod-count.ts";
import { type ElementContent, joinWith } from "../html/node.ts";
import { html } from "../html/tags.ts";

const VERSIONS_MAX = 2;

/**
 * The versions that a stack runs. Unless all workloads agree, each is named: `api 1.4.0 → 1.5.0`.
 * Failing ones come first, then changing ones, and then those of the last tier, which is usually
 * the application rather than its database.
 */
export function listVersions({ status }: PageStack): readonly string[] {
  if (status.notEnforcing !== undefined) return [];
  const workloads = status.objects
    .filter((each) => (each.version.declared ?? each.version.running[0]) && !isBatch(each))
    .toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || b.tier - a.tier);
  const texts = new Set(workloads.map(describeChange));
  if (texts.size <= 1) return [...texts];
  return workloads.map((each) => `${each.id.split("/").at(-1)} ${describeChange(each)}`);
}

function urgencyOf(object: ObjectStatus): number {
  return object.phase === "Stalled" || object.cause !== undefined ? 2 : Number(isChanging(object));
}

export function renderVersions(stack: PageStack): ElementContent {
  const distinct = listVersions(stack);
  if (distinct.length <= 1) return distinct[0];
  const shown = distinct
    .slice(0, VERSIONS_MAX)
    .map((each) => html.span({ class: "version" }, each));
  const omitted = distinct.slice(VERSIONS_MAX);
  return [
    joinWith(", ", shown),
    omitted.length > 0 && [" ", html.small({ title: omitted.join(", ") }, `+${omitted.length}`)],
  ];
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
