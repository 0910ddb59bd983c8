import type { AnalysisCheck, ChildInfo, StackConfig } from "../../config/agent-config.ts";
import type { CheckEndpoint } from "../../config/analysis.ts";
import { type ChildNames, fillPlaceholders } from "../../config/values/placeholders.ts";
import { matchesGlob } from "../../model/base/glob.ts";

interface Child {
  /** The settings of its declaration. */
  readonly own: StackConfig;
  readonly info: ChildInfo;
  readonly namespace: string;
}

/**
 * A child's `stableFor` and `analysis`. The entries of `children.gates` that select it apply in order,
 * so a later check replaces an earlier one of the same name. The parent's own checks are about the
 * parent's objects, and are not inherited.
 */
export function mergeAnalysisGates(
  inherited: StackConfig,
  child: Child,
): Pick<StackConfig["gates"], "stableFor" | "analysis"> {
  const { own, info, namespace } = child;
  const entries = (inherited.children?.gates ?? []).filter(
    (entry) => selects(entry.stacks, own.name) && selects(entry.namespaces, namespace),
  );
  const stableFor =
    own.gates.stableFor ??
    entries.findLast((entry) => entry.stableFor !== undefined)?.stableFor ??
    inherited.gates.stableFor;
  const [givenBy = info.name] = info.lineage;
  const given = new Map(
    entries
      .flatMap((entry) => entry.analysis ?? [])
      .map((check) => [check.name, { ...fillCheck(check, namesOf(child)), givenBy }]),
  );
  const analysis = [...given.values(), ...(own.gates.analysis ?? [])];
  return {
    ...(stableFor !== undefined && { stableFor }),
    ...(analysis.length > 0 && { analysis }),
  };
}

/** The last pattern that matches decides. A list of exclusions alone starts from all names. */
function selects(patterns: readonly string[] | undefined, name: string): boolean {
  if (patterns === undefined) return true;
  const last = patterns.findLast((each) => matchesGlob(each.replace(/^!/, ""), name));
  if (last !== undefined) return !last.startsWith("!");
  return patterns.length > 0 && patterns.every((each) => each.startsWith("!"));
}

function namesOf({ own, info, namespace }: Child): ChildNames {
  const objectName = info.tool?.id.name ?? "";
  // The name comes from Git, and must not be able to rewrite the administrator's query or URL.
  const name = /^[a-z0-9](?:\.?[a-z0-9-])*$/.test(objectName) ? objectName : own.name;
  return { stack: own.name, namespace, name };
}

function fillCheck(check: AnalysisCheck, names: ChildNames): AnalysisCheck {
  const { object, prometheus, http } = check;
  return {
    ...check,
    ...(object !== undefined && { object: fillPlaceholders(object, names) }),
    ...(prometheus && {
      prometheus: {
        ...prometheus,
        ...fillEndpoint(prometheus, names),
        query: fillPlaceholders(prometheus.query, names),
      },
    }),
    ...(http && { http: { ...http, ...fillEndpoint(http, names) } }),
  };
}

function fillEndpoint({ headers, url }: CheckEndpoint, names: ChildNames): CheckEndpoint {
  const filled = headers?.map((each) =>
    each.value === undefined ? each : { ...each, value: fillPlaceholders(each.value, names) },
  );
  return { url: fillPlaceholders(url, names), ...(filled && { headers: filled }) };
}
