import { z } from "zod";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import type { ReadonlyOutput } from "../../../core/model/values/schema-types.ts";
import type { DiscoveredKind } from "../discovery/documents.ts";
import type { ApiClient } from "../http/client.ts";
import { reviewAccess } from "./access-review.ts";

const RULES_REVIEWS_PATH = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews";

/**
 * A rules review needs a namespace, and includes the cluster-wide rules. This one rarely adds any of
 * its own, and those would only cost denied lists.
 */
const CLUSTER_STAND_IN = "kube-node-lease";

const names = z.array(z.string()).nullish();
const ruleSchema = z.object({
  verbs: names,
  apiGroups: names,
  resources: names,
  resourceNames: names,
});
type Rule = ReadonlyOutput<typeof ruleSchema>;

/** A review is incomplete if an authorizer cannot list its rules, such as a cloud provider's webhook. */
const completeReviewSchema = z.object({
  status: z.object({ incomplete: z.literal(false), resourceRules: z.array(ruleSchema) }),
});

/**
 * Asks what the client's user may list, because many denied lists look like a stolen token in an
 * audit log. It serves one search, so a role that is granted later counts at once.
 */
export class ListRights {
  readonly #client: ApiClient;
  readonly #rulesByNamespace = new Map<string, Promise<readonly Rule[] | undefined>>();

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /**
   * False only if the server says so. If a review fails, the list itself must decide.
   * @param namespace Empty for a cluster-wide list.
   */
  async mayList(kind: DiscoveredKind, namespace: string): Promise<boolean> {
    const review = this.#rulesByNamespace.get(namespace) ?? this.#readRules(namespace);
    this.#rulesByNamespace.set(namespace, review);
    const rules = await review;
    if (rules !== undefined) return rules.some((rule) => allowsList(rule, kind));
    const permission = {
      namespace,
      group: kind.group,
      resource: kind.plural,
      name: "",
      verb: "list",
    } as const;
    return (await reviewAccess(this.#client, permission).catch(tolerate(ClusterError))) ?? true;
  }

  async #readRules(namespace: string): Promise<readonly Rule[] | undefined> {
    const body = { spec: { namespace: namespace || CLUSTER_STAND_IN } };
    const response = await this.#client
      .send({ method: "POST", path: RULES_REVIEWS_PATH, body })
      .catch(tolerate(ClusterError));
    return completeReviewSchema.safeParse(response?.body).data?.status.resourceRules;
  }
}

function allowsList(rule: Rule, { group, plural }: DiscoveredKind): boolean {
  return (
    covers(rule.verbs, "list") &&
    covers(rule.apiGroups, group) &&
    covers(rule.resources, plural) &&
    (rule.resourceNames ?? []).length === 0
  );
}

function covers(values: Rule["verbs"], wanted: string): boolean {
  return (values ?? []).some((each) => each === wanted || each === "*");
}
