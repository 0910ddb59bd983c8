import type { Permission } from "../../../core/config/install/rbac.ts";
import { valueAt } from "../../../core/model/object/json.ts";
import { translateApiError } from "../http/api-errors.ts";
import type { ApiClient } from "../http/client.ts";

const ACCESS_REVIEWS_PATH = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

/** Whether the client's user has the permission. @throws {ClusterError} */
export async function reviewAccess(
  client: ApiClient,
  { group, resource, name, verb, ...permission }: Permission,
): Promise<boolean> {
  // The API server authorizes the GET of a Namespace within that namespace, so a Role can allow it.
  const isNamespaceRead = group === "" && resource === "namespaces" && verb === "get";
  const namespace = isNamespaceRead ? name : permission.namespace;
  const response = await client.send({
    method: "POST",
    path: ACCESS_REVIEWS_PATH,
    body: { spec: { resourceAttributes: { namespace, group, resource, name, verb } } },
  });
  if (response.status >= 300) {
    throw translateApiError(response, { what: "access review", isSecret: false });
  }
  return valueAt(response.body, "status", "allowed") === true;
}
