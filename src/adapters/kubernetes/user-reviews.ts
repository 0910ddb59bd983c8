import pLimit, { type LimitFunction } from "p-limit";
import { ClusterError } from "../../core/model/base/errors.ts";
import { type Json, objectAt, textAt, textsAt, valueAt } from "../../core/model/object/json.ts";
import type { AccessReviews } from "../../ports/login-ports.ts";
import type { ApiClient } from "./http/client.ts";

const LIMITS = { concurrency: 4, queued: 2_000, timeoutMs: 5_000 } as const;

/**
 * Reviews the page's visitors. Each kind has its own queue, so that invalid tokens cannot delay users.
 * @param client One that shares no request slots with the stacks.
 */
export function openAccessReviews(client: ApiClient): AccessReviews {
  const [tokenQueue, accessQueue] = [pLimit(LIMITS.concurrency), pLimit(LIMITS.concurrency)];
  async function review(queue: LimitFunction, path: string, spec: Json): Promise<Json> {
    if (queue.pendingCount >= LIMITS.queued) {
      throw new ClusterError("throttled", "too many access reviews are waiting");
    }
    const request = { method: "POST", path, body: { spec }, timeoutMs: LIMITS.timeoutMs } as const;
    const { status, body } = await queue(async () => client.send(request));
    if (status < 300) return valueAt(body, "status") ?? {};
    // The server's message is left out, because it may quote the token.
    throw status === 403
      ? new ClusterError("forbidden", `the agent may not POST ${path}; run lockstep install again`)
      : new ClusterError("unreachable", `POST ${path} failed with status ${status}`);
  }
  return {
    async reviewToken(token, audiences) {
      const path = "/apis/authentication.k8s.io/v1/tokenreviews";
      const status = await review(tokenQueue, path, { token, audiences });
      const username = textAt(status, "user", "username");
      // An authenticator that ignores audiences accepts the token, but confirms none of them.
      const hasAudience =
        audiences.length === 0 ||
        textsAt(status, "audiences").some((each) => audiences.includes(each));
      if (valueAt(status, "authenticated") !== true || !username || !hasAudience) return undefined;
      const extra = objectAt(status, "user", "extra") ?? {};
      return {
        username,
        groups: textsAt(status, "user", "groups"),
        uid: textAt(status, "user", "uid"),
        extra: Object.fromEntries(Object.keys(extra).map((key) => [key, textsAt(extra, key)])),
      };
    },
    async isAllowed({ username: user, groups, uid = "", extra = {} }, permission) {
      const path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
      const { namespace, group, name, verb } = permission;
      const [resource = "", subresource = ""] = permission.resource.split("/");
      const resourceAttributes = { namespace, group, resource, subresource, name, verb };
      const spec = { user, groups, uid, extra, resourceAttributes };
      return valueAt(await review(accessQueue, path, spec), "allowed") === true;
    },
  };
}
