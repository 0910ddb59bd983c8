import type { StackConfig } from "../../../core/config/agent-config.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";

/**
 * The revision of the release according to Helm's own records. `undefined` if there are none, or
 * if the stack may not list them.
 *
 * @throws {ClusterError}
 * @see https://github.com/helm/helm/blob/v4.2.0/pkg/storage/driver/secrets.go
 */
export async function readHelmRevision(
  { namespace, helm }: StackConfig,
  cluster: Pick<ClusterPort, "list">,
): Promise<number | undefined> {
  const labelSelector = `owner=helm,name=${helm.releaseName},status notin (superseded,uninstalled)`;
  const records = await cluster
    .list({ apiVersion: "v1", kind: "Secret", namespace, name: "", labelSelector })
    .catch((error: unknown) => {
      if (error instanceof ClusterError && error.code === "forbidden") return [];
      throw error;
    });
  const revisions = records
    .map((each) => Number(labelOf(each, "version")))
    .filter((each) => Number.isSafeInteger(each) && each > 0);
  return revisions.length === 0 ? undefined : Math.max(...revisions);
}
