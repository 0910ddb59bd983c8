import { valueAt } from "../../core/object/json.ts";
import type { ClusterInspector } from "../../ports/inspector.ts";
import { Discovery } from "./discovery/discovery.ts";
import { translateRefusal } from "./http/api-errors.ts";
import type { HttpClient } from "./http/client.ts";

const REVIEWS = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

export function createInspector(
  client: HttpClient,
  connection: Pick<ClusterInspector, "cluster" | "clusterAs" | "findTarget">,
): ClusterInspector {
  const discovery = new Discovery(client);
  return {
    ...connection,
    listResources: async () => (await discovery.all()).kinds,
    async isAllowed({ namespace, group, resource, name, verb }, user) {
      const answer = await (user === undefined ? client : client.impersonating(user)).send({
        method: "POST",
        path: REVIEWS,
        body: { spec: { resourceAttributes: { namespace, group, resource, name, verb } } },
      });
      if (answer.status >= 300) {
        throw translateRefusal(answer, { what: "access review", isSecret: false });
      }
      return valueAt(answer.body, "status", "allowed") === true;
    },
  };
}
