import { haveSameItems } from "../../model/base/memoize.ts";

/** The cluster's capabilities, as a chart sees them. */
export interface Capabilities {
  readonly kubeVersion: string;
  /** The served APIs, sorted, in the forms `apps/v1` and `apps/v1/Deployment`. */
  readonly apiVersions: readonly string[];
}

/** Stands for every API, in a build that may ask for any. */
export const ANY_API = "*";

/** The part of the cluster's APIs that a build's output may depend on. */
export interface ApiUse {
  /** Names such as `apps/v1` and `apps/v1/Deployment`. One that ends in `*` is a prefix. */
  readonly asked: readonly string[];
  /** The asked APIs that the chart's own `crds/` define. It sees them even if they are not served. */
  readonly own?: readonly string[];
}

export const USES_ANY_API: ApiUse = { asked: [ANY_API] };

export function selectAskedApis(apis: readonly string[], use: ApiUse): readonly string[] {
  const { asked, own = [] } = use;
  const prefixes = asked.filter((each) => each.endsWith(ANY_API)).map((each) => each.slice(0, -1));
  return apis.filter(
    (api) =>
      (asked.includes(api) || prefixes.some((each) => api.startsWith(each))) && !own.includes(api),
  );
}

/** Whether a build gives the same output with both sorted lists of APIs. */
export function seesSameApis(use: ApiUse, a: readonly string[], b: readonly string[]): boolean {
  return a === b || haveSameItems(selectAskedApis(a, use), selectAskedApis(b, use));
}

/** Whether each of these builds gives the same output in both clusters. By default, they may use any API. */
export function seesSameCapabilities(
  uses: readonly ApiUse[] | undefined,
  a: Capabilities,
  b: Capabilities | undefined,
): boolean {
  return (
    a.kubeVersion === b?.kubeVersion &&
    (uses ?? [USES_ANY_API]).every((use) => seesSameApis(use, a.apiVersions, b.apiVersions))
  );
}

/** Whether a CRD may change the output of one of these builds. The group of a CRD has a dot. */
export function mayDependOnCrds(uses: readonly ApiUse[] = [USES_ANY_API]): boolean {
  return uses.some(({ asked }) => asked.some((each) => each === ANY_API || each.includes(".")));
}
