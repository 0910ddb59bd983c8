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

/** The URL that a check asks, and the Secret with its credentials. */
export function endpointOfCheck({
  prometheus,
  http,
}: AnalysisCheck): NonNullable<AnalysisCheck["http"]> {
  return prometheus ?? http ?? { url: "" };
}

/** The entry of `external.allow` that a check needs: `host:port`. */
export function describeCheckServer(check: AnalysisCheck): string {
  const { host, port } = serverOfCheck(check);
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

export function serverOfCheck(check: AnalysisCheck): RemoteHost {
  return serverOfCheckUrl(endpointOfCheck(check).url) ?? { host: "(invalid)", port: 0 };
}
