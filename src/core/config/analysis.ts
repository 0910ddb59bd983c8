import type { Manifest, Warning } from "../manifests/manifest.ts";
import type { RemoteHost } from "../manifests/render/settings.ts";
import { type ObjectKey, objectKey, parseObjectId } from "../model/object/object-id.ts";
import type { AnalysisCheck, StackConfig } from "./agent-config.ts";
import { serverOfCheckUrl } from "./values/check-url.ts";

/** The object that a check judges, by default in the stack's namespace. `undefined` for a check of the whole stack. */
export function objectKeyOfCheck(
  { object }: Pick<AnalysisCheck, "object">,
  stack: Pick<StackConfig, "namespace">,
): ObjectKey | undefined {
  const id = object === undefined ? undefined : parseObjectId(object);
  return id && objectKey({ ...id, namespace: id.namespace || stack.namespace });
}

/** The URL that a check asks, its headers, and the Secret with its credentials. */
export type CheckEndpoint = NonNullable<AnalysisCheck["http"]>;

export function endpointOfCheck({ prometheus, http }: AnalysisCheck): CheckEndpoint {
  return prometheus ?? http ?? { url: "" };
}

/** The entry of `external.allow` that a check needs: `host:port`. */
export function describeCheckServer(check: AnalysisCheck): string {
  const { host, port } = serverOfCheck(check);
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** The check's server, if `external.allow` lacks it. The adapter decides again, before each request. */
export function findDeniedServer(check: AnalysisCheck, stack: StackConfig): string | undefined {
  const { host, port } = serverOfCheck(check);
  const isAllowed = stack.external.allow.some(
    (each) => each.host === host && (each.port ?? port) === port,
  );
  return isAllowed ? undefined : describeCheckServer(check);
}

/** Warns about checks that can never have a result. */
export function warnAboutChecks(
  manifests: readonly Pick<Manifest, "id">[],
  stack: StackConfig,
): readonly Warning[] {
  const { analysis = [] } = stack.gates;
  if (analysis.length === 0 || stack.parent?.isRemoved === true) return [];
  const keys = new Set(manifests.map(({ id }) => objectKey(id)));
  return analysis.flatMap((check) => {
    const [key, server] = [objectKeyOfCheck(check, stack), findDeniedServer(check, stack)];
    const problems = [
      ...(key === undefined || keys.has(key) ? [] : [`${key} is not in the stack`]),
      ...(server === undefined ? [] : [`${server} is not in external.allow`]),
    ];
    return problems.map((problem) => ({
      where: `stack ${stack.name}`,
      what: `the metric check ${check.name} cannot run, because ${problem}`,
    }));
  });
}

function serverOfCheck(check: AnalysisCheck): RemoteHost {
  return serverOfCheckUrl(endpointOfCheck(check).url) ?? { host: "(invalid)", port: 0 };
}
