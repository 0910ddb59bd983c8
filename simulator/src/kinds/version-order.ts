import { compareUtf16 } from "../../../src/core/model/base/text.ts";

const VERSION = /^v(?<major>[1-9]\d*)(?:(?<stage>alpha|beta)(?<minor>[1-9]\d*))?$/;

/** In order of preference. A stable version has the empty stage. */
const STAGES = ["", "beta", "alpha"];

/**
 * Compares API versions so that the preferred one sorts first: stable before beta before alpha, then the
 * higher number first. Names that do not follow this pattern come last.
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definition-versioning/#version-priority
 */
export function compareVersions(a: string, b: string): number {
  const sortKeys = [sortKeyOf(a), sortKeyOf(b)];
  const [keyA = [], keyB = []] = sortKeys;
  for (const [index, partA] of keyA.entries()) {
    const difference = partA - (keyB[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return compareUtf16(a, b);
}

/** The sort key of a version: stage, major, minor. Numbers are negated so that higher ones lead. */
function sortKeyOf(version: string): readonly number[] {
  const parts = VERSION.exec(version)?.groups;
  if (parts === undefined) return [STAGES.length, 0, 0];
  return [
    STAGES.indexOf(parts["stage"] ?? ""),
    -Number(parts["major"] ?? 0),
    -Number(parts["minor"] ?? 0),
  ];
}
